/** Asks `synod health`, as an operator does. */
import { randomInt } from 'node:crypto';
import type { HealthVerdict } from '@synod/dashboard/glance/verdict.ts';
import type { Cluster } from './cluster.ts';
import type { Member } from './member.ts';
import { Problem } from './watchdog.ts';

/** Returns at the first yes to `synod health --without`. Any member may be asked, also this one or one that has just started. */
export async function untilSpare(cluster: Cluster, member: Member): Promise<void> {
  await untilOk(cluster, [`--without=${member}`], (isOk) =>
    cluster.watchdog.count(`health --without: ${isOk ? 'yes' : 'no'}`),
  );
}

/** Waits until every group has all its voters, every file its copies, and PostgreSQL its standbys. */
export function untilWhole(cluster: Cluster): Promise<void> {
  return untilOk(cluster, []);
}

async function untilOk(
  cluster: Cluster,
  flags: readonly string[],
  answered?: (isOk: boolean) => void,
): Promise<void> {
  let lastAnswer = '';
  const ask = async (): Promise<boolean> => {
    const at = cluster.members[randomInt(cluster.members.length)]!;
    const { code, stdout, stderr } = await cluster.synod(at, 'health', '--write-out=json', ...flags);
    if (stdout === '') lastAnswer ||= stderr;
    else {
      const { findings } = JSON.parse(stdout) as HealthVerdict;
      lastAnswer = findings.map(({ severity, problem }) => `\n  ${at}: ${severity}: ${problem}`).join('');
      answered?.(code === 0);
    }
    return code === 0;
  };
  await cluster.watchdog.until(['a yes of synod health', ...flags].join(' '), ask).catch((error: Error) => {
    throw error instanceof Problem ? new Problem(`${error.message}: ${lastAnswer}`) : error;
  });
}
