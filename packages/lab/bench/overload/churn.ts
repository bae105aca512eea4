/** `npm run bench -- --churn`: three members with everything on must not grow while clients, leaders and data come and go. */
import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { installBundle } from '../../../server/src/capabilities/postgres/commands/install.ts';
import { cpuSeconds } from '../../harness/server-usage.ts';
import { type TargetName, targetNamed } from '../../harness/target.ts';
import { type Chore, choresOf } from './chores.ts';
import { DOORS, Site } from './site.ts';
import { descriptors, diskMib, privateMib, table } from './usage.ts';

export interface ChurnPlan {
  readonly minutes: number;
  readonly target: TargetName;
  readonly directory: string;
}

interface Gauge {
  read(member: { readonly processId: number; readonly dataDir: string }): number | Promise<number>;
  /** A rise up to this is noise. */
  readonly slack: number;
}

const GAUGES: Readonly<Record<string, Gauge>> = {
  'private memory, MiB': { read: ({ processId }) => privateMib(processId), slack: 16 },
  descriptors: { read: ({ processId }) => descriptors(processId), slack: 8 },
  'disk without logs, MiB': {
    read: ({ dataDir }) => diskMib(dataDir, ['journal', 'pg_wal', '*.wal']),
    slack: 8,
  },
  // Journals and PostgreSQL's WAL grow and shrink by whole segments.
  'disk, MiB': { read: ({ dataDir }) => diskMib(dataDir), slack: 128 },
};

/** History, tokens and logs are kept so briefly that they reach their steady size in the first half. */
const FLAGS = [
  '--memory-limit=1GiB',
  '--auto-compaction-retention=1m',
  '--auth-token-ttl=60',
  '--snapshot-count=1000',
  '--bcrypt-cost=4',
  '--postgres-bin=npm',
  '--postgres-settings=max_wal_size=64MB;min_wal_size=32MB',
];
const SAMPLES_A_TENTH = 20;
const SAMPLE_MS_MIN = 3_000;
const CHORE_MS_MAX = 60_000;
/** A change of the leader fails some chores. With more failures than this, the run has not tried what it claims. */
const FAILED_SHARE_MAX = 0.1;

export class Churn {
  private site: Site | undefined;
  private isOver = false;

  /** Resolves to the report, and to the rows that it has. */
  async run({ minutes, target, directory }: ChurnPlan) {
    await installBundle();
    const site = await Site.prepare({ target: targetNamed(target), doors: DOORS, flags: FLAGS, directory });
    this.site = site;
    await site.start();
    await site.synod('health --wait');
    const members = site.cluster.members.map(({ name, processId, options }) => ({
      ...options,
      name,
      processId,
    }));
    const cpuNow = () => cpuSeconds([process.pid, ...members.map(({ processId }) => processId)]);
    const [startedMs, cpuBefore] = [performance.now(), cpuNow()];
    const running = Object.entries(choresOf(site)).map(([name, chore]) => this.repeat(site, name, ...chore));
    const series = Object.entries(GAUGES).flatMap(([title, gauge]) =>
      members.map((member) => ({ title: `${member.name}: ${title}`, gauge, member, tenths: [] as number[] })),
    );
    const tenthMs = 6_000 * minutes;
    for (let tenth = 0; tenth < 10; tenth++) {
      const samples = series.map((): number[] => []);
      do {
        await sleep(Math.max(SAMPLE_MS_MIN, tenthMs / SAMPLES_A_TENTH));
        const ended = site.cluster.members.find(({ isRunning }) => !isRunning);
        if (ended !== undefined) throw new Error(`${ended.name} has ended:\n${ended.logTail()}`);
        for (const [at, { gauge, member }] of series.entries()) samples[at]!.push(await gauge.read(member));
      } while (performance.now() < startedMs + tenthMs * (tenth + 1));
      // Garbage and passing namespaces make teeth. A leak also lifts the lowest points.
      for (const [at, { tenths }] of series.entries()) tenths.push(Math.round(Math.min(...samples[at]!)));
      const latest = Object.keys(GAUGES).map(
        (title) =>
          `${title}: ${series.flatMap((one) => (one.gauge === GAUGES[title] ? one.tenths.at(-1) : []))}`,
      );
      process.stderr.write(`${tenth + 1}/10  ${latest.join('; ')}\n`);
    }
    const cores = (1000 * (cpuNow() - cpuBefore)) / (performance.now() - startedMs);
    this.isOver = true;
    const chores = await Promise.all(running);
    const gauges = series.map(({ title, tenths, gauge }) => {
      const rise = Math.min(...tenths.slice(8)) - Math.min(...tenths.slice(4, 6));
      return { title, tenths, rise, isGood: rise <= gauge.slack };
    });
    const text = [
      `${minutes} minutes of churn took ${cores.toFixed(2)} cores. Each figure is the lowest of its tenth.\n`,
      table([
        ['', ...Array.from({ length: 10 }, (_, at) => `${at + 1}`), 'rise in the second half', 'verdict'],
        ...gauges.map((one) => [
          one.title,
          ...[...one.tenths, one.rise].map(String),
          one.isGood ? 'flat' : 'RISES',
        ]),
      ]),
      table([
        ['chore', 'done', 'failed', 'verdict', 'last failure'],
        ...chores.map((one) => [
          one.title,
          `${one.done}`,
          `${one.failed}`,
          one.isGood ? 'ok' : 'FAILS',
          one.error,
        ]),
      ]),
    ].join('\n');
    return { lines: [...gauges, ...chores], text };
  }

  async end(): Promise<void> {
    this.isOver = true;
    await this.site?.destroy();
  }

  private async repeat(site: Site, title: string, seconds: number, chore: Chore) {
    const tally = { title, done: 0, failed: 0, error: '' };
    for (let dueMs = performance.now() + 1000 * seconds * Math.random(); !this.isOver; ) {
      if (performance.now() < dueMs) {
        await sleep(100);
        continue;
      }
      dueMs = performance.now() + 1000 * seconds;
      const name = `${title.replace(/\W/g, '').toLowerCase()}-${tally.done + tally.failed}`;
      const late = sleep(CHORE_MS_MAX, undefined, { ref: false }).then(() =>
        Promise.reject(new Error('it hangs')),
      );
      try {
        await Promise.race([chore(site.doors[randomInt(3)]!, name), late]);
        tally.done++;
      } catch (error) {
        const { message, cause } = error as Error;
        tally.error = `${cause ?? message}`.replace(/\s+/g, ' ').slice(0, 160);
        if (tally.failed++ < 3 && !this.isOver) process.stderr.write(`${title}: ${tally.error}\n`);
      }
    }
    return { ...tally, isGood: tally.failed <= Math.ceil(FAILED_SHARE_MAX * tally.done) };
  }
}
