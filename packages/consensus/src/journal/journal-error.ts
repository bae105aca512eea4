/** The reasons why a journal does not open, with their facts, and their messages for operators. */
import type { DiskError } from '../core/ports.ts';
import { unreachable } from '../vocabulary/assert.ts';

export type JournalError =
  /** Durable data cannot be read although later data can, so this is not a torn tail (pitfall 29). */
  | {
      readonly kind: 'damaged';
      readonly path: string;
      /** Offset of the first damaged bytes. */
      readonly offset: number;
      readonly detail: string;
    }
  | { readonly kind: 'wrongCluster'; readonly found: string; readonly expected: string }
  | { readonly kind: 'wrongMember'; readonly found: string; readonly expected: string }
  | { readonly kind: 'wrongProtocol'; readonly found: string; readonly expected: string }
  /** The journal is missing or an old copy, although the member has taken part. */
  | { readonly kind: 'journalOutdated' }
  /** A segment was renamed or copied from the journal of another group. */
  | { readonly kind: 'wrongGroup'; readonly path: string; readonly found: number; readonly expected: number }
  | { readonly kind: 'unsupportedVersion'; readonly path: string; readonly version: number }
  /** The log begins above the state in the state machine and in every snapshot file. */
  | { readonly kind: 'stateBehindLog'; readonly stateIndex: number; readonly logBeginsAfter: number }
  /** The state machine holds entries, but there is no journal. */
  | { readonly kind: 'journalMissing'; readonly stateIndex: number }
  | { readonly kind: 'disk'; readonly error: DiskError };

const RESTORE_FROM_OTHERS =
  'Restore this member from the others: stop it, remove it from the cluster, empty its data directory and add it ' +
  'again as a new member. Do not delete single files';

/** Says what is wrong, then what to do. */
export function describeJournalError(error: JournalError): string {
  switch (error.kind) {
    case 'damaged':
      return `the journal is damaged in ${error.path} at offset ${error.offset}: ${error.detail}. ${RESTORE_FROM_OTHERS}.`;
    case 'wrongCluster':
      return `the data directory belongs to cluster ${error.found}, not ${error.expected}. Give this member its own data directory, or the initial cluster and token that the directory was made with.`;
    case 'wrongMember':
      return `the data directory belongs to member ${error.found}, not ${error.expected}. Each member needs a data directory of its own; start it with the name and peer URLs that the directory was made with.`;
    case 'wrongProtocol':
      return `the data directory was made with --consensus ${error.found}, not ${error.expected}. Start with --consensus ${error.found}, or use another data directory.`;
    case 'journalOutdated':
      return 'The journal is missing or an old copy, so this member has forgotten what it acknowledged. Put the current files back, or remove the member and add it again with an empty data directory.';
    case 'wrongGroup':
      return `${error.path} belongs to group ${error.found} of this member, not to group ${error.expected}. Give the file back the name that it had, or put the right one in its place.`;
    case 'unsupportedVersion':
      return `${error.path} is from a later release of Synod, and has format ${error.version}. Use the release that wrote it, or a later one.`;
    case 'stateBehindLog':
      return `the state ends at entry ${error.stateIndex} but the log begins after entry ${error.logBeginsAfter}, and no sound snapshot file lies between. Have this member get its state from the others: "synod rebuild --data-dir" with its data directory, then start it again.`;
    case 'journalMissing':
      return `the state ends at entry ${error.stateIndex}, and its journal is gone: a new one would forget what this member voted for and acknowledged. Put the journal's files back if they were moved away. ${RESTORE_FROM_OTHERS}.`;
    case 'disk':
      return describeDiskError(error.error);
    default:
      return unreachable(error);
  }
}

export function describeDiskError(error: DiskError): string {
  switch (error.kind) {
    case 'full':
      return `no space is left for ${error.path} (${error.detail}). Free some and start again: nothing acknowledged is lost.`;
    case 'denied':
      return error.detail.startsWith('EROFS')
        ? `${error.path} is on a file system that is read-only for this member. Under systemd, add the directory to ReadWritePaths. In a container, mount a volume there. Otherwise check the disk.`
        : `${error.path} may not be read or written (${error.detail}). Make the data directory belong to the user that runs this member.`;
    case 'exists':
      return `${error.path} exists already (${error.detail}).`;
    case 'failed':
      if (/EMFILE|ENFILE|too many open files/i.test(error.detail))
        return `${error.path} cannot be opened, because too many files are open (${error.detail}). The disk is not at fault. Raise the limit (ulimit -n, or LimitNOFILE under systemd) and start again.`;
      return `the disk failed on ${error.path} (${error.detail}). The member stops rather than try again: what a failed sync left behind cannot be known. Check the disk before starting again.`;
    default:
      return unreachable(error.kind);
  }
}

export class DiskFailure extends Error {
  override readonly name = 'DiskFailure';
  readonly diskError: DiskError;

  constructor(diskError: DiskError) {
    super(`${diskError.path}: ${diskError.detail}`);
    this.diskError = diskError;
  }
}
