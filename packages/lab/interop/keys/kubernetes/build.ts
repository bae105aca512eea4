/** Builds the storage tests of kube-apiserver, with external servers in the place of their embedded etcd. */
import { execFileSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { downloadGoModule, runGo } from '../../../harness/install.ts';
import { CACHE } from '../../../harness/paths.ts';

const RELEASE = 'v0.37.4';
const SOURCE = join(CACHE, `apiserver-${RELEASE}`);
export const STORAGE_TESTS = join(SOURCE, 'storage-tests');

export function buildStorageTests(): void {
  if (existsSync(STORAGE_TESTS)) return;
  mkdirSync(SOURCE, { recursive: true });
  execFileSync('cp', ['-rT', '--no-preserve=mode', downloadGoModule(`k8s.io/apiserver@${RELEASE}`), SOURCE]);
  const folder = join(SOURCE, 'pkg/storage/etcd3/testserver');
  const file = join(folder, 'test_server.go');
  const patched = readFileSync(file, 'utf8')
    .replace(/e, err := embed\.StartEtcd.*?(?=tlsConfig, err)/s, '')
    .replace('e.Server.Cluster().ClientURLs()', 'externalEndpoints(t, cfg)');
  writeFileSync(file, patched);
  copyFileSync(join(import.meta.dirname, 'external_server.go'), join(folder, 'external_server.go'));
  runGo(['test', '-vet=off', '-c', '-o', STORAGE_TESTS, './pkg/storage/etcd3'], SOURCE);
}
