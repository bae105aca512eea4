/** Whether a load balancer should send requests to this member, for the health routes on the ports of capabilities. */
import { versionsModule } from '@synod/coordination/versions/versions-module.ts';
import type { BasicHost } from './host.ts';

/** Judges as `/readyz` does. Undefined: the member is ready. @param needsDisk false if only reads matter */
export async function unreadiness(
  { service, health }: Pick<BasicHost, 'service' | 'health'>,
  needsDisk = true,
): Promise<string | undefined> {
  if (service.activeAlarms().some(({ kind }) => kind === 'corrupt')) return 'the alarm CORRUPT is active';
  if (service.isLearner) return 'this member is a learner';
  const reads = (): Promise<unknown> =>
    new Promise((complete) => service.ask(versionsModule, true, () => undefined, { complete }));
  const hasQuorum = !service.isCutOff && (await reads()) === undefined;
  if (!hasQuorum) return 'this member reaches no leader with a quorum';
  return needsDisk ? health.diskTrouble() : undefined;
}
