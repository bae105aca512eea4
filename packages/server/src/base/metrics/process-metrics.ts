/** The process's files, network and memory as Linux reports them, and the lag of its event loop. Prometheus's library adds what it knows itself. */
import { readdirSync, readFileSync } from 'node:fs';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import type { MetricFamilies } from './families.ts';

const LAG_INTERVAL_MS = 100;

/** Go's client of Prometheus reports this number if there is no limit. */
const UNLIMITED_BYTES = 2 ** 64;

export function addProcessMetrics(families: MetricFamilies): void {
  const seconds = (read: (usage: NodeJS.CpuUsage) => number) => () => read(process.cpuUsage()) / 1e6;
  families.counter(
    'process_cpu_user_seconds_total',
    'Processor time spent in this program.',
    seconds(({ user }) => user),
  );
  families.counter(
    'process_cpu_system_seconds_total',
    'Processor time spent in the operating system for this program.',
    seconds(({ system }) => system),
  );
  families.counter(
    'process_cpu_seconds_total',
    'Processor time spent for this program.',
    seconds(({ user, system }) => user + system),
  );
  addLoopLag(families);
  families.gauge('os_fd_used', 'Files that this process has open.', () => openFileCount() ?? 0);
  families.gauge(
    'os_fd_limit',
    'Files that this process may have open.',
    () => limitOf('Max open files') ?? 0,
  );
  families.gauge('process_virtual_memory_max_bytes', 'Virtual memory that this process may have.', () =>
    Math.min(limitOf('Max address space') ?? 0, UNLIMITED_BYTES),
  );
  families.counter(
    'process_network_receive_bytes_total',
    "Bytes received, by everything in this process's network namespace.",
    () => networkBytes('InOctets') ?? 0,
  );
  families.counter(
    'process_network_transmit_bytes_total',
    "Bytes sent, by everything in this process's network namespace.",
    () => networkBytes('OutOctets') ?? 0,
  );
  families.fact('etcd_server_go_version', 'The runtime of the server, which is Node here.', {
    server_go_version: `node ${process.version}`,
  });
}

/** @returns undefined if the system does not report it */
export function openFileCount(): number | undefined {
  try {
    // Reading the directory opens one itself.
    return readdirSync('/proc/self/fd').length - 1;
  } catch {
    return undefined;
  }
}

/** The soft limit; infinity if there is none, undefined if the system does not report it. */
export function limitOf(name: string): number | undefined {
  const soft = new RegExp(`^${name} +(\\S+)`, 'm').exec(read('/proc/self/limits'))?.[1];
  return soft === 'unlimited' ? Number.POSITIVE_INFINITY : numberOf(soft);
}

/** The file has a line of names and a line of numbers, which begin with the same word. */
function networkBytes(name: string): number | undefined {
  const [names, values] = [...read('/proc/self/net/netstat').matchAll(/^IpExt: (.*)$/gm)].map((match) =>
    match[1]!.split(' '),
  );
  return names === undefined ? undefined : numberOf(values?.[names.indexOf(name)]);
}

function numberOf(text: string | undefined): number | undefined {
  return text === undefined ? undefined : Number(text);
}

/** @returns an empty text if the file does not exist */
function read(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

/**
 * How late the event loop runs a timer, under the names of Prometheus's library. That library counts the timer's interval as lag, so
 * it needs a short one, which would wake an idle member a hundred times a second.
 */
export function addLoopLag(families: MetricFamilies): void {
  const intervals = monitorEventLoopDelay({ resolution: LAG_INTERVAL_MS });
  intervals.enable();
  const lag = (name: string, what: string, nanoseconds: () => number): void =>
    families.gauge(
      `nodejs_eventloop_lag_${name}_seconds`,
      `Lag of the event loop since the last scrape: ${what}.`,
      () => (intervals.count === 0 ? 0 : Math.max(0, nanoseconds() / 1e9)),
    );
  const intervalNs = LAG_INTERVAL_MS * 1e6;
  lag('min', 'the least', () => intervals.min - intervalNs);
  lag('max', 'the greatest', () => intervals.max - intervalNs);
  lag('mean', 'the mean', () => intervals.mean - intervalNs);
  lag('stddev', 'the standard deviation', () => intervals.stddev);
  for (const percent of [50, 90, 99])
    lag(`p${percent}`, `the ${percent}th percentile`, () => intervals.percentile(percent) - intervalNs);

  let turnSeconds = 0;
  // A scrape reads families in the order in which they were added. This one is the last, so it begins the next period.
  families.gauge('nodejs_eventloop_lag_seconds', 'Lag of the event loop after the last scrape.', () => {
    intervals.reset();
    const startedMs = performance.now();
    setImmediate(() => {
      turnSeconds = (performance.now() - startedMs) / 1000;
    });
    return turnSeconds;
  });
}
