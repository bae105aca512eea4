/** The verdict at an observer: that of a member, and whether this observer is cut off. */

import type { HealthVerdict } from '@synod/dashboard/glance/verdict.ts';
import { listText } from '@synod/dashboard/text/quantities.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { failure, type HealthQuestion, membersOf } from '../../host/health.ts';
import type { Host } from '../../host/host.ts';
import type { OwnCallError } from '../../host/own-calls.ts';

/** Without a leader, the parent is probably out of reach. */
const TIMEOUT_MS = { usual: 25_000, leaderless: 6_000 };

export async function verdictAtObserver(
  { health, service, config }: Host,
  question: HealthQuestion,
): Promise<HealthVerdict> {
  const { without } = question;
  const hasLeader = (): boolean => service.status().leader !== undefined;
  const call = { service: 'health', action: 'judge', input: question, caller: undefined };
  const verdict = await health.uplink
    .call<HealthVerdict>(call, TIMEOUT_MS[hasLeader() ? 'usual' : 'leaderless'])
    .catch((error: OwnCallError) => {
      if (error.status !== STATUS.unavailable) throw error;
      return undefined;
    });
  if (verdict !== undefined && hasLeader()) return verdict;
  const addresses = listText((await membersOf(service)).flatMap(({ peerUrls }) => peerUrls));
  const finding = failure(
    `The observer ${config.name} is cut off from the leader, so it serves at most stale reads.`,
    `Check that a majority of the members runs, and that it reaches ${addresses}. It goes on by itself.`,
  );
  return {
    ...(verdict ?? { version: 1, without, spare: 0, groups: [] }),
    isOk: false,
    isCutOff: true,
    findings: [finding, ...(verdict?.findings ?? [])],
  };
}
