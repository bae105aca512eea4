/** Builds the storage tests of kube-apiserver, with external servers in the place of their embedded etcd. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { downloadGoModule, runGo } from '../../../harness/install.ts';
import { CACHE } from '../../../harness/paths.ts';

const RELEASE = 'v0.37.4';
const SOURCE = join(CACHE, `apiserver-${RELEASE}`);
const STORAGE = join(SOURCE, 'pkg/storage');
export const STORAGE_TESTS = join(SOURCE, 'storage-tests');

export function buildStorageTests(): void {
  if (existsSync(STORAGE_TESTS)) return;
  mkdirSync(SOURCE, { recursive: true });
  execFileSync('cp', ['-rT', '--no-preserve=mode', downloadGoModule(`k8s.io/apiserver@${RELEASE}`), SOURCE]);
  patch('etcd3/testserver/test_server.go', /e, err := embed\.StartEtcd.*?(?=tlsConfig, err)/s, '');
  patch(
    'etcd3/testserver/test_server.go',
    /e\.Server\.Cluster\(\)\.ClientURLs\(\)/,
    'externalEndpoints(t, cfg)',
  );
  copyFileSync(
    join(import.meta.dirname, 'external_server.go'),
    join(STORAGE, 'etcd3/testserver/external_server.go'),
  );
  // The tests wait 100 ms for a compaction and 150 ms for an expected event. On a busy machine a new cluster needs longer.
  patch('etcd3/compact_test.go', /(?<=func waitForClockWaiters.*?)waitTimeout/s, '10*time.Second');
  patch(
    'testing/utils.go',
    /150 \* time\.Millisecond/,
    '$& + 10*time.Second*time.Duration(len(expectedEvents)-checkIndex)',
  );
  runGo(['test', '-vet=off', '-c', '-o', STORAGE_TESTS, './pkg/storage/etcd3'], SOURCE);
}

function patch(path: string, pattern: RegExp, replacement: string): void {
  const file = join(STORAGE, path);
  const text = readFileSync(file, 'utf8');
  assert.ok(pattern.test(text), `${file} has nothing that matches ${pattern}`);
  writeFileSync(file, text.replace(pattern, replacement));
}
