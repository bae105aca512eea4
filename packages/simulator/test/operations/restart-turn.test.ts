/** A member asks for its turn to restart in a simulated cluster without faults. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RestartTurns } from '@synod/coordination/control/managed/restart-turn.ts';
import { standingsOf } from '@synod/coordination/control/managed/standings.ts';
import { submit } from '@synod/coordination/control/ports.ts';
import { raftUnderTest } from '../../src/index.ts';
import { OperatedCluster } from '../../src/operations/operated-cluster.ts';

const settle = () => new Promise<void>((resolve) => process.nextTick(resolve));

test('MC5 a member gets no turn if a voter that it counted on was removed while it asked', async () => {
  const options = { seed: 1, protocol: raftUnderTest, members: 3, observers: 0, faults: [] };
  const { hosts, time } = new OperatedCluster(options, settle);
  for (const host of hosts) host.start();
  await time.advance(10_000);
  const control = hosts[0]!.control!;
  const isTurn = async (meanwhile: () => Promise<unknown>): Promise<boolean> => {
    control.departures.mayRestart = () => meanwhile().then(() => true);
    const turns = new RestartTurns({ read: () => undefined, write() {} });
    return await turns.isTurn(control, await standingsOf(control.ports));
  };
  const remove = () => submit(control.ports.cluster, { module: 'members', kind: 'remove', id: hosts[1]!.id });
  assert.equal(await time.until(isTurn(async () => {})), true);
  assert.equal(await time.until(isTurn(remove)), false);
});
