/** The resources that processes use, from Linux's /proc: CPU time of all threads, and resident memory. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';

/** utime and stime are fields 14 and 15. Fields are counted after the name, which may contain spaces. */
const UTIME_BEHIND_NAME = 11;
/** The same two fields for children that have ended. */
const CUTIME_BEHIND_NAME = 13;

let ticksPerSecond: number | undefined;

export function cpuSeconds(processIds: readonly number[]): number {
  return userAndSystemSeconds(processIds, UTIME_BEHIND_NAME);
}

export function endedChildrenCpuSeconds(): number {
  return userAndSystemSeconds([process.pid], CUTIME_BEHIND_NAME);
}

export function mainThreadSeconds(processId: number): number {
  return userAndSystemSeconds([`${processId}/task/${processId}`], UTIME_BEHIND_NAME);
}

/** Of all processes. */
export function machineCpuSeconds(): number {
  const [, user, nice, system, , , irq, softIrq] = readFileSync('/proc/stat', 'utf8').split(/\s+/);
  return secondsOf([user, nice, system, irq, softIrq].reduce((sum, ticks) => sum + Number(ticks), 0));
}

function secondsOf(ticks: number): number {
  ticksPerSecond ??= Number(execFileSync('getconf', ['CLK_TCK'], { encoding: 'utf8' }));
  return ticks / ticksPerSecond;
}

function userAndSystemSeconds(processIds: readonly (number | string)[], userField: number): number {
  let ticks = 0;
  for (const processId of processIds) {
    const stat = readFileSync(`/proc/${processId}/stat`, 'utf8');
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    ticks += Number(fields[userField]) + Number(fields[userField + 1]);
  }
  return secondsOf(ticks);
}

/** Excludes pages of files, which the system reclaims when it needs memory. */
export function ownBytes(processId: number): number {
  const status = readFileSync(`/proc/${processId}/status`, 'utf8');
  return Number(/^RssAnon:\s+(\d+) kB/m.exec(status)?.[1] ?? 0) * 1024;
}

export function residentBytes(processIds: readonly number[]): number {
  let kibibytes = 0;
  for (const processId of processIds) {
    const status = readFileSync(`/proc/${processId}/status`, 'utf8');
    kibibytes += Number(/^VmRSS:\s+(\d+) kB/m.exec(status)?.[1] ?? 0);
  }
  return kibibytes * 1024;
}

/** What the process has passed to system calls that write, to files and to sockets. */
export function writtenBytes(processId: number): number {
  return Number(/^wchar: (\d+)/m.exec(readFileSync(`/proc/${processId}/io`, 'utf8'))![1]);
}
