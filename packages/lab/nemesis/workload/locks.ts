/**
 * Clients contend for locks and for leadership, and write under their fence. Once a client has a lock, no write under an earlier
 * fence may succeed (C21, L1). That holds whatever the clocks do.
 */
import { type Lock, op, type Synod } from '@synod/sdk';
import type { Pair } from '../../interop/consul/npm-client.ts';
import { LifetimeRule } from '../verdict/lifetime-rule.ts';
import type { RisingRule } from '../verdict/rising-rule.ts';
import { type Actor, ignoreUnanswered } from './actor.ts';
import { type ConsulClient, consulTransaction } from './drivers.ts';

const NAME = 'nemesis';
/** Faults should cost holders their locks. Without faults, locks must work even on a starved machine. */
const TTL_SECONDS = { before: 15, during: 3, after: 15 } as const;
const WAIT_MS = 30_000;
const HOLD_MS_MAX = 600;
const CONSUL_KEY = 'consul-lock';
/** A session on a member's node would end when that member is removed. */
const CONSUL_NODE = { node: 'nemesis', address: '127.0.0.1' };
/** The least that Consul allows. */
const CONSUL_TTL_SECONDS = 10;

export function contendForLock(actor: Actor<Synod>, fences: RisingRule): void {
  actor.repeat('locks', async (worked) => {
    const client = await actor.connect();
    const lock = await client
      .lock(NAME, {
        ttlSeconds: TTL_SECONDS[actor.stage.attendance.phase],
        signal: actor.stage.stopping.signal,
        waitMs: WAIT_MS,
      })
      .catch(() => undefined);
    if (lock === undefined) await actor.stage.pause(HOLD_MS_MAX);
    else if (await hold(actor, lock, fences)) worked();
  });
}

export function campaign(actor: Actor<Synod>, fences: RisingRule): void {
  const { stage } = actor;
  actor.repeat('elections', async (worked) => {
    const checkFence = fences.begin(actor.name);
    const leader = await actor.call({ kind: 'leader' }, (client) => client.leader(NAME));
    if (leader !== undefined) checkFence(leader.createdRevision);
    const client = await actor.connect();
    const end = new AbortController();
    void stage.pause(WAIT_MS).then(() => end.abort());
    const terms = client.lead(NAME, {
      ttlSeconds: TTL_SECONDS[actor.stage.attendance.phase],
      signal: end.signal,
    });
    const term: Lock | undefined = (await terms.next().catch(() => undefined))?.value;
    if (term === undefined) await stage.pause(HOLD_MS_MAX);
    else if (await hold(actor, term, fences)) worked();
  });
}

/** Writes under the lock, releases it, and writes again as a holder would that was paused. Returns whether the first write succeeded. */
async function hold(actor: Actor<Synod>, lock: Lock, fences: RisingRule): Promise<boolean> {
  const { stage } = actor;
  const { key, fence, held } = lock;
  const write = (): Promise<boolean> =>
    writeFenced(
      actor,
      fences,
      fence,
      async (client) =>
        (await client.transaction({ if: [held], do: [op.put('fenced', `${fence}`)] })).succeeded,
    );
  stage.record({ client: actor.name, acquired: key, fence, at: performance.now() });
  fences.raise(fence);
  let succeeded: boolean;
  try {
    await stage.pause(actor.random.below(HOLD_MS_MAX));
    succeeded = await write();
  } finally {
    await lock.release();
  }
  await stage.pause(actor.random.below(HOLD_MS_MAX));
  await write();
  return succeeded;
}

export function contendForConsulLock(actor: Actor<ConsulClient>, fences: RisingRule): void {
  const { stage } = actor;
  let hasNode = false;
  let session: string | undefined;
  const endSession = async (): Promise<void> => {
    if (session !== undefined)
      await actor.call({ kind: 'destroySession', session }, (client) => client.session.destroy(session!));
    session = undefined;
  };
  actor.repeat('locks', async (worked) => {
    if (!hasNode)
      await actor.call({ kind: 'registerNode' }, (client) => client.catalog.register(CONSUL_NODE));
    hasNode = true;
    await endSession();
    await stage.pause(actor.random.below(2 * HOLD_MS_MAX));
    const begunAtMs = performance.now();
    const options = { ttl: `${CONSUL_TTL_SECONDS}s`, lockdelay: '1ms', checks: [], node: CONSUL_NODE.node };
    const { ID } = await actor.call({ kind: 'createSession' }, (client) => client.session.create(options));
    session = ID;
    const acquire = { key: CONSUL_KEY, value: ID, acquire: ID };
    if (!(await actor.call({ kind: 'acquire', session }, (client) => client.kv.set(acquire)))) return;
    const lifetime = new LifetimeRule(stage, `The lock of Consul's session ${ID}`, begunAtMs);
    lifetime.promised(begunAtMs + CONSUL_TTL_SECONDS * 1_000);
    await stage.pause(actor.random.below(HOLD_MS_MAX));
    const pair = (await actor.call({ kind: 'read', key: CONSUL_KEY }, (client) =>
      client.kv.get(CONSUL_KEY),
    )) as Pair | undefined;
    if (pair?.Session !== ID) return lifetime.ended(performance.now());
    if (pair.Value !== ID)
      stage.findings.violate('atomic', `${pair.Value} wrote the key that ${ID} has locked`);
    fences.raise(pair.ModifyIndex);
    const operations = [
      { Verb: 'check-session', Key: CONSUL_KEY, Session: ID },
      { Verb: 'set', Key: 'fenced', Value: btoa(ID) },
    ];
    const write = (): Promise<boolean> =>
      writeFenced(actor, fences, pair.ModifyIndex, (client) => consulTransaction(client, operations));
    if (await write()) worked();
    else lifetime.ended(performance.now());
    await endSession().catch(ignoreUnanswered);
    await stage.pause(actor.random.below(HOLD_MS_MAX));
    await write();
  });
}

async function writeFenced<Client>(
  actor: Actor<Client>,
  fences: RisingRule,
  fence: number,
  write: (client: Client) => Promise<boolean>,
): Promise<boolean> {
  const checkFence = fences.begin(actor.name);
  const succeeded = await actor.call({ kind: 'fencedWrite', fence }, write);
  if (succeeded) checkFence(fence);
  actor.stage.findings.judged++;
  return succeeded;
}
