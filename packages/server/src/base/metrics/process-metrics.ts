/** The process's files, network and memory as Linux reports them. Prometheus's library adds what it knows itself. */
import { readdirSync, readFileSync } from 'node:fs';
import type { MetricFamilies } from '@synod/runtime/metrics/families.ts';
import { addLoopLag } from './loop-lag.ts';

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
