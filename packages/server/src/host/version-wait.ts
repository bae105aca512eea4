/** A new cluster raises its version a moment after its start. A set-up script may be faster. */
import { pollUntil } from '@synod/runtime/time/waiting.ts';

const VERSION_WAIT = { everyMs: 100, timeoutMs: 5_000 };

/** Resolves to false if the cluster version stays lower. */
export async function untilVersion(
  member: { clusterVersion(): number | Promise<number> },
  version: number,
): Promise<boolean> {
  return Boolean(await pollUntil(async () => (await member.clusterVersion()) >= version, VERSION_WAIT));
}
