/** A machine whose snapshot fails, while a member needs one. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { until } from '@synod/network/test/until.ts';
import { clusterOf, sums, sumsOnDisk } from './machines.ts';

function failingStream(isBroken: () => boolean, piecesBefore: Uint8Array[]) {
  const machine = sumsOnDisk();
  async function* snapshot() {
    if (!isBroken()) return yield* machine.snapshot() as AsyncIterable<Uint8Array>;
    yield* piecesBefore;
    throw new Error('no copy today');
  }
  return { ...machine, snapshot };
}

function unsavable(isBroken: () => boolean) {
  const machine = sums();
  return { ...machine, save: () => (isBroken() ? new WeakMap() : machine.save()), stateDigest: machine.read };
}

const FAULTS = [
  ['a stream that throws at once', /no copy today/, (isBroken) => failingStream(isBroken, [])],
  ['a stream that throws later', /no copy today/, (isBroken) => failingStream(isBroken, [Uint8Array.of(1)])],
  ['a state that cannot be saved', /WeakMap/, unsavable],
] satisfies [string, RegExp, (isBroken: () => boolean) => unknown][];

for (const protocol of ['raft', 'paxos'] as const)
  for (const [fault, cause, machineOf] of FAULTS)
    test(`D14 ${protocol}: ${fault} fails the transfer, and no member`, async (context) => {
      let isBroken = false;
      const machines = [0, 1, 2].map(() => machineOf(() => isBroken));
      const warnings: string[] = [];
      const logger = { info() {}, warn: (line: string) => warnings.push(line), error() {} };
      const { members, options, reopen } = await clusterOf(context, protocol, machines, { logger });
      await members[2]!.submit(7);
      await members[2]!.close();
      isBroken = true;
      writeFileSync(join(options[2]!.dataDirectory, 'state.bin'), 'damaged');
      const lagging = await reopen(
        2,
        machineOf(() => false),
      );
      const line = await until('the failure is logged', () =>
        warnings.find((warning) => warning.includes('A snapshot for a lagging member failed')),
      );
      assert.match(line, cause);
      for (const member of members.slice(0, 2)) assert.equal(member.status().failure, undefined);
      isBroken = false;
      await until('the state has arrived', async () => (await lagging.ask(null).catch(() => 0)) === 7);
    });
