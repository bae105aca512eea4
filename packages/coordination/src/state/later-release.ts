/** What a later release has stored is not damaged. Nothing may repair it, replace it or set it aside. */
import { MalformedBytes } from '@synod/consensus/bytes/malformed.ts';

export const FROM_LATER_RELEASE = 'is from a later release of Synod';

/** The first release that understands a cluster version. */
export function releaseOf(clusterVersion: number): string {
  return `0.${clusterVersion}`;
}

/** Completes a sentence that begins with the name of a stored thing. The number of a format does not tell the release. */
export function fromLaterRelease(found: { clusterVersion: number } | { format: number }): string {
  return 'format' in found
    ? `${FROM_LATER_RELEASE}, and has format ${found.format}. Use the release that wrote it, or a later one`
    : `${FROM_LATER_RELEASE}. Use release ${releaseOf(found.clusterVersion)} or later`;
}

export class LaterRelease extends MalformedBytes {
  /** As `fromLaterRelease`. */
  readonly reason: string;

  constructor(found: Parameters<typeof fromLaterRelease>[0]) {
    const reason = fromLaterRelease(found);
    super(`the state ${reason}`);
    this.reason = reason;
  }
}
