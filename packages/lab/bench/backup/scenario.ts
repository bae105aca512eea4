/** A first backup and its restore, beside restic on the same bytes. Both encrypt and compress. */
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { appendFileSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { connect } from '@synod/sdk';
import { removeData } from '../../harness/remove-data.ts';
import { machineCpuSeconds } from '../../harness/server-usage.ts';
import type { Target } from '../../harness/target.ts';
import { startDoorCluster } from '../../interop/files/served-cluster.ts';
import type { Comparison } from '../comparison/compare.ts';
import { measureRate, recordTransfer } from '../comparison/rate.ts';
import { type OtherMachine, recordPutsBeside } from '../put-probe.ts';

const MIB = 1024 * 1024;
const FILES_MIB = 384;
const VALUES_MIB = 128;
const VALUE_BYTES = 4096;
const run = promisify(execFile);

interface BackedUp {
  /** Holds the file `key`, and gets `repository` and `restored`. */
  readonly directory: string;
  readonly keysEndpoint?: string;
  addFile(name: string, bytes: Buffer): unknown;
  addValue(key: string, value: string): unknown;
  /** Is not timed. */
  createRepository?(): Promise<unknown>;
  backUp(machine?: OtherMachine): Promise<unknown>;
  restore(): Promise<unknown>;
  destroy(): Promise<void>;
}

export async function backup(comparison: Comparison): Promise<void> {
  const systems = await comparison.start({ peerName: 'restic', peer: restic, synod });
  await systems.once(async ({ directory }) =>
    writeFileSync(join(directory, 'key'), randomBytes(32).toString('hex'), { mode: 0o600 }),
  );
  for (let at = 0; at < FILES_MIB; at++) {
    const bytes = randomBytes(MIB);
    await systems.together(async (system) => system.addFile(`${at}`, bytes));
  }
  for (let at = 0; at < VALUES_MIB; at++) {
    const values = Array.from({ length: MIB / VALUE_BYTES }, () =>
      randomBytes(VALUE_BYTES / 2).toString('hex'),
    );
    await systems.once((system) =>
      Promise.all(values.map((value, next) => system.addValue(`${at}/${next}`, value))),
    );
  }
  await systems.inRounds(async (system, record) => {
    await clear(system);
    for (const [title, work] of Object.entries({
      'a first backup': system.backUp,
      'its restore': system.restore,
    }))
      recordTransfer(
        record,
        title,
        await measureRate(machineCpuSeconds, () => work().then(() => FILES_MIB + VALUES_MIB)),
      );
  });
  await systems.inRounds(async (system, record) => {
    if (system.keysEndpoint === undefined) return;
    await recordPutsBeside(record, 'a backup', system.keysEndpoint, system.backUp);
  });
}

async function clear(system: BackedUp): Promise<void> {
  for (const name of ['repository', 'restored']) await removeData(join(system.directory, name));
  await system.createRepository?.();
  await run('sync');
}

async function restic(): Promise<BackedUp> {
  const directory = mkdtempSync(join(tmpdir(), 'synod-restic-'));
  const command = (...words: string[]) =>
    run('restic', ['--repo=repository', '--password-file=key', '--no-cache', ...words], { cwd: directory });
  mkdirSync(join(directory, 'data'));
  return {
    directory,
    addFile: (name, bytes) => writeFileSync(join(directory, 'data', name), bytes),
    addValue: (key, value) => appendFileSync(join(directory, 'data', 'values'), key + value),
    createRepository: () => command('init'),
    backUp: () => command('backup', 'data'),
    // Synod syncs what it has restored.
    restore: () => command('restore', 'latest', '--target=restored').then(() => run('sync')),
    destroy: () => removeData(directory),
  };
}

async function synod(target: Target): Promise<BackedUp> {
  const { cluster, directory, s3, run, destroy } = await startDoorCluster(3, { target });
  const keysEndpoint = cluster.members[0]!.endpoint;
  const [program, , ...protocol] = target.leadingArguments;
  const backup = [target.command, program!, 'backup'];
  const keyFlag = '--backup-key-file=key';
  const client = await connect({ endpoints: [keysEndpoint], timeoutMs: 60_000 });
  await s3[0]!.ok('PUT /bench');
  return {
    directory,
    keysEndpoint,
    addFile: (name, bytes) => s3[0]!.ok(`PUT /bench/${name}`, {}, bytes),
    addValue: (key, value) => client.put(key, value),
    backUp: (machine) =>
      run([
        ...(machine?.commandPrefix ?? []),
        ...backup,
        'create',
        machine?.directory ?? 'repository',
        keyFlag,
        `--endpoints=${keysEndpoint}`,
      ]),
    restore: () => run([...backup, 'restore', 'repository', keyFlag, '--data-dir=restored', ...protocol]),
    destroy: () => client.close().then(destroy),
  };
}
