/** Feeds the change log from one watch of all keys, which the SDK resumes at other members. Also compacts what the log has seen. */
import { setTimeout as sleep } from 'node:timers/promises';
import { CompactedError, op, type Synod } from '@synod/sdk';
import type { KeyChange } from '../verdict/change-log.ts';
import { type Actor, ignoreUnanswered, roundedNowMs } from './actor.ts';
import type { Etcd3Client } from './drivers.ts';

const ALL_KEYS = { prefix: '' };
const COMPACT_EVERY_MS = 10_000;
const UNCOMPACTED_REVISIONS = 3_000;
/** A watch that lags and is silent for this long moves on. A late end of a lease would hide an early one. */
const SILENCE_MS = 700;

/** Runs until the signal fires. `nextActor` gives a client that prefers another member each time. */
export async function chronicle(
  nextActor: () => Actor<Synod>,
  observe: (changes: readonly KeyChange[]) => void,
  end: AbortSignal,
): Promise<void> {
  let needsState = true;
  while (!end.aborted) {
    const actor = nextActor();
    try {
      const client = await actor.connect();
      if (needsState) {
        const { revision, state } = await readState(client);
        actor.stage.log.reset(revision, state);
        needsState = false;
      }
      await follow(actor, client, observe, end);
    } catch (error) {
      actor.stage.record({ client: actor.name, failedAt: roundedNowMs(), error: String(error) });
      needsState ||= error instanceof CompactedError;
      await sleep(100);
    } finally {
      actor.disconnect();
    }
  }
}

async function follow(
  { stage }: Actor<Synod>,
  client: Synod,
  observe: (changes: readonly KeyChange[]) => void,
  signal: AbortSignal,
): Promise<void> {
  const { log, revisions } = stage;
  const watch = client.watch(ALL_KEYS, { from: log.revision + 1, signal });
  let laggedAt: number | undefined;
  const timer = setInterval(() => {
    if (laggedAt === log.revision) watch.close();
    laggedAt = revisions.highest > log.revision ? log.revision : undefined;
  }, SILENCE_MS);
  try {
    for await (const batch of watch.batches()) {
      const all = batch.map(({ key, revision, entry }) => ({
        key,
        revision,
        value: entry?.value ?? null,
        version: entry?.version ?? 0,
      }));
      for (const [revision, changes] of Map.groupBy(all, (change) => change.revision)) {
        stage.record({
          revision,
          at: roundedNowMs(),
          changes: changes.map(({ key, value }) => [key, value?.slice(0, 40)]),
        });
        log.append(revision, changes);
        observe(changes);
      }
    }
  } finally {
    clearInterval(timer);
  }
}

/** Reads all keys, linearizably. */
export async function readState(client: Synod): Promise<{ revision: number; state: KeyChange[] }> {
  const answer = await client.transaction({ do: [op.list(ALL_KEYS)] });
  const state = answer.results[0]!.map(({ key, revision, value, version }) => ({
    key,
    revision,
    value,
    version,
  }));
  return { revision: answer.revision, state };
}

/** Keeps the members' stores small in a long run. */
export async function compactRegularly(actor: Actor<Etcd3Client>): Promise<void> {
  const { stage } = actor;
  while (stage.isRunning) {
    const revision = stage.log.revision - UNCOMPACTED_REVISIONS;
    if (revision > 0)
      await actor
        .call({ kind: 'compact', revision }, (client) => client.kv.compact({ revision }))
        .catch(ignoreUnanswered);
    await stage.pause(COMPACT_EVERY_MS);
  }
  actor.disconnect();
}
