/** Watches the members during one phase of the drill: their memory, their holds and their elections. */
import { statSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { privateMib } from '../../bench/overload/usage.ts';
import type { Cluster } from '../../harness/cluster.ts';
import type { MemberProcess } from '../../harness/member-process.ts';
import type { Writer } from '../../interop/keys/writer.ts';

const SAMPLE_MS = 100;
/** A phase is watched for so long after its work, because a hold or an election is logged when it is over. */
const AFTERMATH_MS = 1_000;

export interface Phase {
  readonly name: string;
  readonly mayElect?: true;
  /** @param listens is called when a member that the phase has started answers. Its holds count from then on */
  work(listens: (member: MemberProcess) => void): Promise<unknown>;
}

export interface PhaseRecord extends Omit<Phase, 'work'> {
  readonly seconds: number;
  /** Of the largest member, without mapped files. */
  readonly peakMib: number;
  /** The longest of each member's main thread, in processor time. 0: below 10 ms. */
  readonly holdsMs: ReadonlyMap<string, number>;
  readonly elections: number;
  /** Undefined if there was no load. */
  readonly puts: { readonly acknowledged: number; readonly failed: number } | undefined;
}

export async function recordPhase(cluster: Cluster, phase: Phase, load?: Writer): Promise<PhaseRecord> {
  const logBytes = ({ options }: MemberProcess): number => statSync(options.logFile).size;
  const offsets = new Map(cluster.members.map((member) => [member, logBytes(member)]));
  const [acknowledged, failed] = [load?.acknowledged.size ?? 0, load?.unknownOutcomes ?? 0];
  let peakMib = 0;
  const sampler = setInterval(() => {
    for (const member of cluster.members)
      if (member.isRunning) peakMib = Math.max(peakMib, privateMib(member.processId));
  }, SAMPLE_MS);
  const startedMs = performance.now();
  await phase.work((member) => offsets.set(member, logBytes(member)));
  const seconds = (performance.now() - startedMs) / 1000;
  await sleep(AFTERMATH_MS);
  clearInterval(sampler);
  const logs = new Map(Array.from(offsets, ([member, offset]) => [member, member.log(offset)]));
  const longestHold = (log: string): number =>
    Math.max(0, ...(log.match(/(?<=held for )\d+(?= ms\n)/g) ?? []).map(Number));
  return {
    ...phase,
    seconds,
    peakMib,
    holdsMs: new Map(Array.from(logs, ([{ name }, log]) => [name, longestHold(log)])),
    elections: [...logs.values()].join('').match(/is now leader/g)?.length ?? 0,
    puts: load && {
      acknowledged: load.acknowledged.size - acknowledged,
      failed: load.unknownOutcomes - failed,
    },
  };
}
