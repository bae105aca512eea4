/** Asks `synod health`, as an operator does. */
import type { HealthVerdict } from '@synod/dashboard/glance/verdict.ts';
import type { SeededRandom } from '@synod/simulator/random/seeded-random.ts';
import type { Cluster } from './cluster.ts';
import type { Member } from './member.ts';
import { Problem } from './watchdog.ts';

/** Returns at the first yes to `synod health --without`. Any member may be asked, also this one or one that has just started. */
export async function untilSpare(cluster: Cluster, member: Member, random: SeededRandom): Promise<void> {
  await untilOk(cluster, [`--without=${member}`], random, (isOk) =>
    cluster.watchdog.count(`health --without: ${isOk ? 'yes' : 'no'}`),
  );
}

/** Waits until every group has all its voters, every file its copies, and PostgreSQL its standbys. */
export function untilWhole(cluster: Cluster, random: SeededRandom): Promise<void> {
  return untilOk(cluster, [], random);
}

async function untilOk(
  cluster: Cluster,
  flags: readonly string[],
  random: SeededRandom,
  answered?: (isOk: boolean) => void,
): Promise<void> {
  let lastAnswer = '';
  const ask = async (): Promise<boolean> => {
    const at = random.pick(cluster.members);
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
