/** The end of a run: reads everything from every member, and compares it with what the clients were told. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Actor, type Driver } from './actor.ts';
import { readState } from './chronicle.ts';
import { ETCD3, SDK, ZOOKEEPER, type ZooKeeperSession } from './drivers.ts';
import { LEASE_PREFIX } from './leases.ts';
import { SDK_CALLS, ZOOKEEPER_CALLS } from './register-calls.ts';
import type { Registers } from './registers.ts';
import type { Stage } from './stage.ts';
import { EPHEMERALS } from './tree-sessions.ts';
import { compactForReplay, replayHistory } from './watches.ts';

/** How long a healed cluster may take for one step. */
const PATIENCE_MS = 90_000;

export async function readBack(
  stage: Stage,
  { keys, znodes }: { keys: Registers; znodes: Registers },
): Promise<void> {
  const { log, revisions } = stage;
  await insist(stage, SDK, 0, (actor) => keys.judgeRest(actor, SDK_CALLS));
  await insist(stage, ZOOKEEPER, 0, (actor) => znodes.judgeRest(actor, ZOOKEEPER_CALLS));
  const compacted = await compactForReplay(new Actor(stage, ETCD3, { place: 0 }));
  for (const [place, { name }] of stage.options.addresses().entries()) {
    await insist(stage, ETCD3, place, (actor) => replayHistory(actor, compacted));
    await insist(stage, SDK, place, async (actor) => {
      const client = await actor.connect();
      if ((await client.count({ prefix: LEASE_PREFIX })) > 0)
        throw new Error('keys of abandoned leases are still there');
      const checkRevision = revisions.begin(actor.name);
      const { revision, state } = await readState(client);
      checkRevision(revision);
      if (log.revision < revision || log.hasWaitingChecks)
        throw new Error(`the watch of all keys is still at revision ${log.revision}`);
      log.expectState(name, revision, state);
    });
    await insist(stage, ZOOKEEPER, place, (actor) => readZnodes(actor, znodes));
  }
}

async function readZnodes(actor: Actor<ZooKeeperSession>, znodes: Registers): Promise<void> {
  await actor.call({ kind: 'sync' }, (session) => session.sync());
  const left = await actor.call({ kind: 'children' }, (session) => session.children(EPHEMERALS));
  if (left?.length)
    throw new Error(`the ephemeral znodes ${left.join(', ')} of abandoned sessions are still there`);
  for (const [path, { value, stamp }] of znodes.judged) {
    const znode = await actor.call({ kind: 'read', path }, (session) => session.get(path));
    // An unanswered write may have taken effect since the last read.
    if (value === null || znode?.value === value || (znode !== undefined && znode.version > stamp)) continue;
    actor.stage.findings.violate(
      'read-back',
      `${actor.name} read ${JSON.stringify(znode)} from ${path}, which had ${value} as version ${stamp}`,
    );
  }
}

/** Repeats a step at one member until it succeeds. Does nothing once the run has failed. */
export async function insist<Client>(
  stage: Stage,
  driver: Driver<Client>,
  place: number,
  step: (actor: Actor<Client>) => Promise<void>,
): Promise<void> {
  const { violations, shortfalls } = stage.findings;
  const actor = new Actor(stage, driver, { place });
  const endsAtMs = performance.now() + PATIENCE_MS;
  while (violations.length + shortfalls.size === 0) {
    const isLastTry = performance.now() > endsAtMs;
    try {
      await step(actor);
      break;
    } catch (error) {
      if (isLastTry)
        shortfalls.add(
          `${actor.name} did not finish within ${PATIENCE_MS / 1_000} s: ${(error as Error).message}`,
        );
      await sleep(250);
    }
  }
  actor.disconnect();
}
