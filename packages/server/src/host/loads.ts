/** The load of one process, over all its threads that serve clients: for `synod top`, the metrics and `synod health`. */

import { counted } from '@synod/dashboard/text/quantities.ts';
import { MetricFamilies } from '@synod/runtime/metrics/families.ts';
import type { AdmissionFigures } from '../base/admission/admission.ts';
import type { LoadTables } from '../base/admission/lanes.ts';
import { atOnce } from '../base/admission/long-answers.ts';
import { answerOrNothing } from './answer-or-nothing.ts';
import { type HealthFinding, warning } from './health.ts';
import type { BasicHost } from './host.ts';

/** Health warns of the refusals of the last 60 to 70 seconds. */
const SAMPLE_MS = 10_000;
const SAMPLES_KEPT = 7;

/** The Admission of another thread. Both may reject while the thread is down. */
export interface LoadSource {
  figures(): Promise<AdmissionFigures>;
  load(): Promise<LoadTables>;
}

type OwnParts = Pick<BasicHost, 'admission' | 'passwords' | 'listeners' | 'metrics' | 'checks' | 'tasks'>;
type Refused = Readonly<Record<'requests' | 'connections', number>>;

export class Loads {
  private readonly own: OwnParts;
  /** With the refusals that each has last reported. */
  private readonly threads = new Map<LoadSource, number>();
  /** Oldest first. They only rise, also if a thread starts again. */
  private readonly samples: Refused[] = [{ requests: 0, connections: 0 }];
  private refusedByThreads = 0;

  constructor(own: OwnParts) {
    const { metrics, admission, passwords, listeners, checks } = own;
    this.own = own;
    addFigures(metrics, () => admission.figures);
    metrics.counter(
      'synod_slowed_sign_ins_total',
      'Sign-ins that were delayed or refused, because their sender had sent wrong passwords.',
      () => passwords.pace.slowedCount,
    );
    metrics.counter(
      'synod_refused_connections_total',
      'Connections of clients that were closed, because there were too many.',
      () => listeners.connections.refusedCount,
    );
    checks.ofMember.push(() => this.findings());
    own.tasks.every('count refused requests', SAMPLE_MS, () => this.sample());
  }

  /** Call it once for a thread. Its metrics get the name as the label `thread`. */
  add(thread: string, source: LoadSource): void {
    let figures: AdmissionFigures | undefined;
    const families = new MetricFamilies();
    addFigures(families, () => figures!);
    this.threads.set(source, 0);
    const isReported = async (): Promise<boolean> => {
      const reported = await answerOrNothing(source.figures());
      figures = reported ?? figures;
      return reported !== undefined;
    };
    this.own.metrics.include(
      { thread },
      {
        collect: async (name) =>
          name.startsWith('synod_admission_') && (await isReported()) ? families.collect(name) : [],
        written: async (labels) => ((await isReported()) ? atOnce(await families.written(labels)) : []),
      },
    );
  }

  /** One for each thread that answers. */
  async tables(): Promise<LoadTables[]> {
    const others = await Promise.all(Array.from(this.threads.keys(), (one) => answerOrNothing(one.load())));
    return [this.own.admission.load(), ...others.filter((tables) => tables !== undefined)];
  }

  private async refused(): Promise<Refused> {
    const { threads, own } = this;
    const ask = async (source: LoadSource): Promise<void> => {
      const figures = await answerOrNothing(source.figures());
      if (figures === undefined) return;
      this.refusedByThreads += Math.max(0, refusalsIn(figures) - threads.get(source)!);
      threads.set(source, refusalsIn(figures));
    };
    await Promise.all(Array.from(threads.keys(), ask));
    return {
      requests: refusalsIn(own.admission.figures) + this.refusedByThreads,
      connections: own.listeners.connections.refusedCount,
    };
  }

  private async sample(): Promise<void> {
    if (this.samples.push(await this.refused()) > SAMPLES_KEPT) this.samples.shift();
  }

  private async findings(): Promise<HealthFinding[]> {
    const [before] = this.samples;
    const now = await this.refused();
    const found = (column: keyof Refused, noun: string, remedy: string): HealthFinding[] => {
      const count = now[column] - before![column];
      return count > 0 ? [warning(`It has refused ${counted(count, noun)} in the last minute.`, remedy)] : [];
    };
    return [
      ...found(
        'requests',
        'request',
        '`synod top` shows who loads it. Let that client ask for less at a time, or raise `--memory-limit`.',
      ),
      ...found(
        'connections',
        'connection',
        'Its log names the addresses and the limit. Let those clients share connections, or raise the limit.',
      ),
    ];
  }
}

function refusalsIn({ refusals }: AdmissionFigures): number {
  return Object.values(refusals).reduce((sum, count) => sum + count, 0);
}

function addFigures(metrics: MetricFamilies, figures: () => AdmissionFigures): void {
  const by = (label: string, counts: Readonly<Record<string, number>>) =>
    Object.entries(counts).map(([name, count]) => [{ [label]: name }, count] as const);
  metrics.gauges(
    'synod_admission_waiting',
    'Jobs that wait for time, and requests that wait for memory.',
    () => by('resource', figures().waiting),
  );
  metrics.counter(
    'synod_admission_waited_seconds_total',
    "The sum of all jobs' waits for time.",
    () => figures().waitedMs / 1000,
  );
  metrics.counter(
    'synod_admission_busy_seconds_total',
    "Time that the thread has spent on clients' jobs.",
    () => figures().busyMs / 1000,
  );
  metrics.gauge(
    'synod_admission_held_bytes',
    'Memory of the requests and answers under way.',
    () => figures().heldBytes,
  );
  metrics.gauge(
    'synod_admission_budget_bytes',
    'Memory that requests and answers under way may take.',
    () => figures().bytesMax,
  );
  metrics.counters('synod_admission_refusals_total', 'Requests that were refused, by reason.', () =>
    by('reason', figures().refusals),
  );
}
