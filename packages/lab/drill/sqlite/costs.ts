/** Judges what must not grow with the database: the members' memory, and the work of a restart. */
import assert from 'node:assert/strict';
import type { MemberProcess } from '../../harness/member-process.ts';
import { residentBytes } from '../../harness/server-usage.ts';
import type { MachineCall } from './probe.ts';

/** The same for every size of the database. */
const RESIDENT_MEGABYTES_MAX = 500;
/** The library commits about once a second. The rest is room for a busy machine. */
const REPLAYED_MS_MAX = 5_000;

/** Returns a function that checks the highest resident memory of a member since its last call, and returns it in MB. */
export function watchMemory(members: readonly MemberProcess[]): () => number {
  let peak = 0;
  const sample = (): void => {
    for (const member of members)
      if (member.isRunning) peak = Math.max(peak, residentBytes([member.processId]));
  };
  setInterval(sample, 50).unref();
  return () => {
    sample();
    const megabytes = Math.round(peak / 1e6);
    peak = 0;
    assert.ok(megabytes <= RESIDENT_MEGABYTES_MAX, `a member took ${megabytes} MB of memory`);
    return megabytes;
  };
}

/** Checks every restart of a member that had a state. Returns a summary. */
export function checkReplays(members: readonly MemberProcess[]): string {
  const replays = members.flatMap((member) => {
    const lives: MachineCall[][] = [];
    for (const line of member.log(0).match(/^\{"call".*\}$/gm) ?? []) {
      const call: MachineCall = JSON.parse(line);
      if (call.call === 'open') lives.push([]);
      lives.at(-1)!.push(call);
    }
    return lives.slice(1).flatMap((after, at) => replayOf(member.name, { before: lives[at]!, after }));
  });
  const most = (key: 'commands' | 'ms'): number => Math.max(...replays.map((replay) => replay[key]));
  return `${replays.length} restarts needed no snapshot, and applied again at most ${most('commands')} commands, or ${most('ms')} ms of work`;
}

function replayOf(
  name: string,
  { before, after }: Record<'before' | 'after', MachineCall[]>,
): { commands: number; ms: number }[] {
  const only = (calls: MachineCall[], kind: MachineCall['call']) => calls.filter(({ call }) => call === kind);
  if (only(before, 'apply').length === 0) return [];
  const opened = after[0]!.indexes[0]!;
  const committed = (only(before, 'commit').at(-1) ?? before[0]!).indexes[0]!;
  assert.ok(opened >= committed, `${name} had committed ${committed}, and opened at ${opened}`);
  assert.equal(only(after, 'restoring').length, 0, `${name} fetched a snapshot after a restart`);
  assert.ok(
    only(after, 'apply').every(({ indexes }) => indexes[0]! > opened),
    `${name} applied what it had at ${opened}`,
  );
  const lost = only(before, 'apply').filter(({ indexes }) => indexes[0]! > opened);
  const ms = lost.length === 0 ? 0 : lost.at(-1)!.atMs - lost[0]!.atMs;
  assert.ok(ms <= REPLAYED_MS_MAX, `${name} applied commands for ${ms} ms without a commit`);
  return [{ commands: lost.flatMap(({ indexes }) => indexes).length, ms }];
}
