/** TTL znodes while a jump of the clock is in doubt. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LeaderSessions, type LeaderSessionsParts } from '../../src/service/leader-sessions.ts';
import type { TreeCommand } from '../../src/tree/tree-commands.ts';

test('TI2 a jump ages no znode, and znodes on both sides of it expire', () => {
  const [passedMs, nowMs] = [1e12, 2e12];
  const times = {
    old: passedMs - 2_000,
    young: passedMs - 10,
    oldAfter: nowMs - 2_000,
    youngAfter: nowMs - 10,
  };
  const reapable = () => Object.entries(times).map(([path, mtimeMs]) => ({ path, mtimeMs, ttlMs: 1_000 }));
  const reaped: string[] = [];
  const leader = new LeaderSessions({
    tree: { hasReapable: true, timeMs: nowMs, reapable },
    time: { nowMs: () => nowMs, passedMs: () => passedMs },
    leaderCalls: { serve() {} },
    nowMs: () => 0,
    reapIntervalMs: 0,
    submit: (command: TreeCommand) =>
      command.kind === 'reap' && reaped.push(...command.znodes.map(({ path }) => path)),
  } as unknown as LeaderSessionsParts);
  leader.roleChanged(true, 1);
  leader.tick();
  assert.deepEqual(reaped, ['old', 'oldAfter']);
});
