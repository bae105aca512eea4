/** Clients take leases with two keys each, renew them for a while, and then revoke them or let them expire. */
import { once } from 'node:events';
import { judgeLeaseKeys } from '../verdict/atomic-rule.ts';
import type { KeyChange } from '../verdict/change-log.ts';
import { LifetimeRule } from '../verdict/lifetime-rule.ts';
import { type Actor, CALL_TIMEOUT_MS, ignoreUnanswered } from './actor.ts';
import type { Etcd3Client } from './drivers.ts';
import type { Stage } from './stage.ts';

export const LEASE_PREFIX = 'lease/';
const TTLS_SECONDS = [2, 2, 3, 8];

export class Leases {
  private readonly stage: Stage;
  /** By id, until the lease's keys are deleted. */
  private readonly lifetimes = new Map<string, LifetimeRule>();

  constructor(stage: Stage) {
    this.stage = stage;
  }

  employ(actor: Actor<Etcd3Client>): void {
    const { stage, random } = actor;
    actor.repeat('leases', async (worked) => {
      const { ID, ttlMs, lifetime } = await this.grant(actor);
      for (let renewals = 1 + random.below(10); renewals > 0 && stage.isRunning; renewals--) {
        await stage.pause(random.below(ttlMs / 2));
        const sentAtMs = performance.now();
        const ttlSeconds = await actor
          .call({ kind: 'keepAlive', ID }, (client) => keepAlive(client, ID))
          .catch(ignoreUnanswered);
        if (ttlSeconds === undefined) continue;
        stage.findings.judged++;
        if (ttlSeconds <= 0) return lifetime.ended(performance.now());
        lifetime.promised(sentAtMs + ttlSeconds * 1_000);
        worked();
      }
      if (stage.isRunning && random.chance(0.8)) return;
      lifetime.release();
      await actor.call({ kind: 'revoke', ID }, (client) => client.leaseClient.leaseRevoke({ ID }));
    });
  }

  /** Takes the changes of each revision as they arrive. */
  observe(changes: readonly KeyChange[]): void {
    const leased = changes.filter(({ key }) => key.startsWith(LEASE_PREFIX));
    for (const [id, keys] of Map.groupBy(leased, ({ key }) => key.split('/')[1]!)) {
      judgeLeaseKeys(this.stage.findings, keys);
      if (keys[0]!.value !== null) continue;
      this.lifetimes.get(id)?.ended(performance.now());
      this.lifetimes.delete(id);
    }
  }

  private async grant(
    actor: Actor<Etcd3Client>,
  ): Promise<{ ID: string; ttlMs: number; lifetime: LifetimeRule }> {
    const sentAtMs = performance.now();
    const request = { TTL: actor.random.pick(TTLS_SECONDS) };
    const { ID, TTL } = await actor.call({ kind: 'grant' }, (client) =>
      client.leaseClient.leaseGrant(request),
    );
    const ttlMs = Number(TTL) * 1_000;
    const lifetime = new LifetimeRule(this.stage, `The lease ${ID}`, sentAtMs);
    lifetime.promised(sentAtMs + ttlMs);
    this.lifetimes.set(ID, lifetime);
    await actor.call({ kind: 'attach', ID }, async (client) => {
      const keys = ['a', 'b'].map((name) => `${LEASE_PREFIX}${ID}/${name}`);
      const puts = keys.map((key) => client.put(key).value(ID).lease(ID));
      return (
        await client
          .if(keys[0]!, 'Create', '==', 0)
          .then(...puts)
          .commit()
      ).header.revision;
    });
    return { ID, ttlMs, lifetime };
  }
}

/** Returns the TTL in seconds, or 0 if the lease has ended. */
async function keepAlive(client: Etcd3Client, ID: string): Promise<number> {
  const stream = await client.leaseClient.leaseKeepAlive({ deadline: Date.now() + CALL_TIMEOUT_MS });
  stream.end({ ID });
  const [{ TTL }] = await once(stream, 'data');
  return Number(TTL);
}
