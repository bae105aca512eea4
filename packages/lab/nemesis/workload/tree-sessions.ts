/** ZooKeeper sessions that each own an ephemeral znode, pipeline writes to it, watch it, move between members and expire. */
import { setTimeout as sleep } from 'node:timers/promises';
import { LifetimeRule } from '../verdict/lifetime-rule.ts';
import { judgePipeline, type Pipeline, ROLLED_BACK } from '../verdict/pipeline-rule.ts';
import { RisingRule } from '../verdict/rising-rule.ts';
import { type Actor, ignoreUnanswered } from './actor.ts';
import type { ZooKeeperSession } from './drivers.ts';

export const EPHEMERALS = '/ephemeral';

export class TreeSessions {
  /** By the name of the znode, while its owner uses the session. */
  private readonly lifetimes = new Map<string, LifetimeRule>();

  employ(actor: Actor<ZooKeeperSession>): void {
    actor.repeat('sessions', async (worked) => {
      const name = `${actor.stage.uniqueNumber()}`;
      try {
        await this.live(actor, name, worked);
      } finally {
        this.lifetimes.delete(name);
        actor.disconnect();
      }
    });
  }

  private async live(actor: Actor<ZooKeeperSession>, name: string, worked: () => void): Promise<void> {
    const { stage, random } = actor;
    const path = `${EPHEMERALS}/${name}`;
    const lifetime = new LifetimeRule(stage, `The ephemeral znode ${path}`, performance.now());
    const versions = new RisingRule(stage.findings, 'session-order', `the version of ${path}`);
    const session = await actor.connect();
    await actor.call({ kind: 'createEphemeral', path }, async () => {
      await session.create(EPHEMERALS, '');
      await session.create(path, '', 'ephemeral');
    });
    this.lifetimes.set(name, lifetime);
    const step = async (): Promise<void> => {
      const [sentAtMs, checkVersion] = [performance.now(), versions.begin(actor.name)];
      const znode = await actor.call({ kind: 'read', path }, () => session.get(path));
      lifetime.promised(sentAtMs);
      if (znode === undefined)
        return stage.findings.violate('lease', `${actor.name} is served without its znode ${path}`);
      checkVersion(znode.version);
      const others = [...this.lifetimes];
      const answers = await actor.call({ kind: 'pipeline', path }, () => pipeline(session, path));
      judgePipeline(stage.findings, actor.name, answers);
      versions.raise(answers.read?.version ?? 0);
      // The writes have brought this member up to date with the creation of the others.
      const alive = await actor.call({ kind: 'children' }, () => session.children(EPHEMERALS));
      for (const [other, rule] of others) if (!alive?.includes(other)) rule.ended(performance.now());
      stage.findings.judged += 3;
      worked();
    };
    for (
      let steps = random.below(40);
      steps > 0 && stage.isRunning && (await actor.connect()) === session;
      steps--
    ) {
      await step().catch(ignoreUnanswered);
      if (random.chance(0.2)) session.move();
      await stage.pause(random.below(1_000));
    }
  }
}

async function pipeline(session: ZooKeeperSession, path: string): Promise<Pipeline> {
  const { losses } = session;
  let isTold = false;
  await session.get(path, () => (isTold = true));
  await session.set(path, '');
  // After a lost connection the library sets its watches again only behind the waiting requests.
  const isWatchLate = !isTold && losses === session.losses;
  // Spread over time, so that the member forwards them in separate frames.
  let sent = Promise.resolve();
  const next = <Answer>(send: () => Promise<Answer>): Promise<Answer> => {
    sent = sent.then(() => sleep(10));
    return sent.then(send);
  };
  const [versions, , read] = await Promise.all([
    Promise.all(['a', 'b', 'c'].map((value) => next(() => session.set(path, value)))),
    next(() => session.failMulti(path, ROLLED_BACK)),
    next(() => session.get(path)),
  ]);
  return { versions, read, isWatchLate };
}
