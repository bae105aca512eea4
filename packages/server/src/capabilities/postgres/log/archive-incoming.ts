/**
 * What a member has fetched ahead of its log, and the rules for going on with it (PG12). The files lie in the archive's
 * directory. They become its state only by a snapshot, which leaves them out.
 */
import type { MemberId } from '@synod/consensus';
import {
  type BaseCopy,
  foundedDatabase,
  type WalLogState,
} from '@synod/coordination/postgres/log/log-state.ts';
import { timelineAt } from './archive-files.ts';
import {
  type ArchiveContent,
  type ArchivePosition,
  firstNeededLsn,
  hasReached,
  positionOf,
  resumeLsn,
} from './archive-image.ts';

export interface IncomingArchive {
  /** The member that has sent the last of it, and holds the rest. */
  readonly source: MemberId;
  readonly founding: number;
  /** The WAL has arrived up to here. */
  readonly position: ArchivePosition;
  /** Undefined: the WAL continues this member's own archive. */
  readonly copy?: IncomingCopy | undefined;
}

export interface IncomingCopy {
  /** As at the source. Files of one name have the same bytes at all members. */
  readonly baseName: string;
  readonly base: BaseCopy;
  readonly firstLsn: number;
  readonly arrivedBytes: number;
  /** All of it has arrived, and its checksum is right. */
  readonly isVerified: boolean;
}

/** All that a member has. */
export interface ArchiveHoldings {
  readonly content: ArchiveContent;
  readonly incoming: IncomingArchive | undefined;
}

/** Where a snapshot for a member at this position begins. That member may be ahead. Undefined: the WAL is gone. */
export function meetingPoint(
  content: ArchiveContent,
  position: ArchivePosition,
): ArchivePosition | undefined {
  const end = positionOf(content.state);
  if (end?.systemId !== position.systemId) return undefined;
  if (hasReached(position, end)) return end;
  return resumeLsn(content, position) === undefined ? undefined : position;
}

/** The copy, while some of its bytes have not arrived. */
export function unfinishedCopy({ copy }: IncomingArchive): IncomingCopy | undefined {
  return copy !== undefined && copy.arrivedBytes < copy.base.bytes ? copy : undefined;
}

/** @param baseNames the base copies that the source has */
export function canContinue(
  source: ArchiveContent,
  baseNames: readonly string[],
  incoming: IncomingArchive,
): boolean {
  const unfinished = unfinishedCopy(incoming);
  if (unfinished !== undefined && !baseNames.includes(unfinished.baseName)) return false;
  const isCopyAhead = (incoming.copy?.base.endLsn ?? 0) > source.state.endLsn;
  return !isCopyAhead && meetingPoint(source, incoming.position) !== undefined;
}

/** How a member begins whose archive ends at `position`. Undefined: the source has no database. */
export function beginning(
  source: MemberId,
  content: ArchiveContent,
  position: ArchivePosition | undefined,
): IncomingArchive | undefined {
  const { base, baseName } = content;
  const database = foundedDatabase(content.state);
  if (database === undefined || base === undefined) return undefined;
  const { founding, systemId } = database;
  if (position !== undefined && meetingPoint(content, position) !== undefined)
    return { source, founding, position };
  const firstLsn = firstNeededLsn(content);
  return {
    source,
    founding,
    position: { systemId, timeline: timelineAt(database, firstLsn), lsn: firstLsn },
    copy: { baseName, base, firstLsn, arrivedBytes: 0, isVerified: false },
  };
}

/** The files that a snapshot from this position on continues. Undefined: it must be refused. */
export function continuedFiles(
  { content, incoming }: ArchiveHoldings,
  since: ArchivePosition,
): Omit<ArchiveContent, 'state'> | undefined {
  const own = positionOf(content.state);
  if (hasReached(own, since)) return content;
  if (incoming === undefined || !hasReached(incoming.position, since)) return undefined;
  if (incoming.copy === undefined) return own?.systemId === since.systemId ? content : undefined;
  const { base, baseName, firstLsn, isVerified } = incoming.copy;
  return isVerified && since.lsn >= base.endLsn ? { base, baseName, firstLsn } : undefined;
}

/** Whether the log has brought this member further, so that no snapshot can need what was fetched. */
export function isOvertaken({ founding, position }: IncomingArchive, state: WalLogState): boolean {
  const isUpgraded = (foundedDatabase(state)?.founding ?? 0) > founding;
  return isUpgraded || hasReached(positionOf(state), { ...position, lsn: position.lsn + 1 });
}
