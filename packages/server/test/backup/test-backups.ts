/** Takes backups of test clusters with the command, and restores them into new ones. */

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CAPABILITIES } from '../../src/capabilities/list.ts';
import type { ChoiceFlags } from '../../src/member/restore-choice.ts';
import { restoreCluster } from '../../src/member/restore-cluster.ts';
import type { BackupSummary } from '../../src/services/backup/repository/manifest.ts';
import { BackupRepository } from '../../src/services/backup/repository/repository.ts';
import { DirectoryTarget } from '../../src/services/backup/targets/directory-target.ts';
import { DoorClient } from '../capabilities/files/door-client.ts';
import { run } from '../cli/client/recorded-terminal.ts';
import {
  type ClusterOptions,
  type Ending,
  TEST_TUNING,
  TestCluster,
  type TestMember,
} from '../member/test-cluster.ts';

export const PLAN = {
  target: '/t',
  variables: {},
  intervalMs: 3_600_000,
  verifyPeriodMs: 3_600_000,
  retention: '2',
  keyFile: '',
  passphrases: [],
};

export function temporaryDirectory(ending: Ending): string {
  const directory = mkdtempSync(join(tmpdir(), 'synod-target-'));
  ending.after(() => rmSync(directory, { recursive: true }));
  return directory;
}

export const endpointOf = ({ running }: TestMember): string =>
  `--endpoints=127.0.0.1:${running!.clientPorts[0]}`;

export async function backUp(member: TestMember, target: string, ...flags: string[]): Promise<BackupSummary> {
  const { code, stdout, stderr } = await run([
    endpointOf(member),
    'backup',
    'create',
    target,
    '-w',
    'json',
    ...flags,
  ]);
  assert.equal(code, 0, stderr);
  return JSON.parse(stdout);
}

/** Restores all members, with small journals, and starts them. */
export async function restoredCluster(
  ending: Ending,
  { target, id = '', ...choice }: { readonly target: string; readonly id?: string } & ChoiceFlags,
  options: ClusterOptions,
): Promise<TestCluster> {
  const cluster = await TestCluster.create(ending, options);
  const repository = await BackupRepository.open(new DirectoryTarget(target), []);
  const manifest = await repository.manifest(await repository.find(id));
  for (const { config } of cluster.members) {
    const { clusterId, founders, memberId, dataDirectory, journalDirectory, protocol } = config;
    await restoreCluster({
      capabilities: CAPABILITIES,
      repository,
      manifest,
      choice,
      dataDirectory,
      journalDirectory,
      protocol,
      cluster: { clusterId, founders, self: founders.find((founder) => founder.id === memberId)! },
      change: { bump: 0, marksCompacted: false },
      progress: () => {},
      interrupted: new AbortController().signal,
      ...TEST_TUNING,
    });
  }
  await cluster.startAll();
  return cluster;
}

export const s3At = ({ running }: TestMember): DoorClient =>
  new DoorClient(running!.protocolPorts['s3']![0]!);
