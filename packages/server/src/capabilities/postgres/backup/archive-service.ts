/** Lets `synod undo postgres` and backups read the archive of any member. No PostgreSQL needs to run for that. */
import { ownService } from '@synod/client/own-calls.ts';
import { askAll, question } from '@synod/coordination/control/questions.ts';
import { FEED_BYTES, SLOW_DISK_MS, STALL_MS } from '@synod/coordination/postgres/limits.ts';
import {
  type BaseCopy,
  databaseOf,
  EMPTY_STATE,
  foundedDatabase,
  lastTimeline,
} from '@synod/coordination/postgres/log/log-state.ts';
import { catchUp } from '@synod/coordination/postgres/reign/reign.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { membersOf } from '../../../host/health.ts';
import type { BasicHost } from '../../../host/host.ts';
import { OwnCallError } from '../../../host/own-calls.ts';
import type { WalArchive } from '../log/archive.ts';
import { type ArchiveContent, walRecords } from '../log/archive-image.ts';
import type { RoleParts } from '../roles/role-parts.ts';
import { GROUP_NAME } from '../settings/settings.ts';
import { logOf } from './wal-hold.ts';

/** What a member has, with everything that was committed before it was asked. */
export interface OfferedArchive extends ArchiveContent {
  readonly base: BaseCopy;
  readonly member: string;
  readonly name: string;
  readonly floorBytes: number;
}

interface WantedPiece {
  readonly member: string;
  readonly log: string;
  /** The last one of the offer. A later one does not change what is read. */
  readonly timeline: number;
  /** Undefined: records of WAL. */
  readonly baseName?: string;
  readonly from: number;
  readonly to: number;
}

export type ReadPiece = (wanted: WantedPiece) => Promise<{ readonly base64: string }>;

export const ARCHIVE_CALLS = ownService<Pick<ArchiveService, 'offers' | 'read'>>({
  name: 'postgres-archive',
  actions: {
    offers: { access: 'root', audit: [], isRepeatable: true, waitMs: STALL_MS },
    read: { access: 'root', audit: 'none', needs: { member: 'text', log: 'text' }, waitMs: STALL_MS },
  },
});

/** The answers are lists, because those of a member's processes are joined. */
const OFFER = question<null, OfferedArchive[]>('postgres-offer', SLOW_DISK_MS);
const PIECE = question<WantedPiece, string[]>('postgres-piece', STALL_MS);

export class ArchiveService {
  private readonly host: BasicHost;
  private readonly running: () => RoleParts | undefined;

  constructor(host: BasicHost, running: () => RoleParts | undefined) {
    this.host = host;
    this.running = running;
    host.members.serve(OFFER, () => this.ownOffer());
    host.members.serve(PIECE, (wanted) => this.ownPiece(wanted));
    host.calls.serve(ARCHIVE_CALLS, () => this);
  }

  async offers(_: object) {
    const { host } = this;
    const answers = await askAll(host, await membersOf(host.service), OFFER, null);
    const { target = '', keyFile = '' } = host.config.backups.schedule ?? {};
    // This member's own archive comes first, because it is the fastest to read.
    const isOwn = ({ member }: OfferedArchive): number => Number(member === host.service.memberId);
    const archives = [...answers.values()].flat().sort((one, other) => isOwn(other) - isOwn(one));
    return { archives, target, keyFile };
  }

  readonly read: ReadPiece = async (wanted) => {
    const [base64] = await this.host.members.ask(wanted.member, PIECE, wanted).catch(() => []);
    if (base64 !== undefined) return { base64 };
    throw new OwnCallError(
      STATUS.failedPrecondition,
      "a member has stopped, or no longer has that part of PostgreSQL's archive. Try again",
    );
  };

  private async ownOffer(): Promise<OfferedArchive[]> {
    const parts = this.running();
    if (parts === undefined || !(await catchUp(parts.replica))) return [];
    const { base, baseName, firstLsn, state } = parts.archive.content;
    const founded = foundedDatabase(state);
    if (founded === undefined || base === undefined) return [];
    keepForReader(parts.archive);
    const shown = {
      ...EMPTY_STATE,
      endLsn: state.endLsn,
      database: { ...founded, initialPassword: undefined },
    };
    const { floorBytes } = parts.disk.figures(GROUP_NAME);
    return [
      { member: parts.self, name: this.host.config.name, floorBytes, base, baseName, firstLsn, state: shown },
    ];
  }

  private ownPiece({ log, timeline, baseName, from, to }: WantedPiece): string[] {
    const archive = this.running()?.archive;
    const database = archive?.state.database;
    const isValid =
      [from, to].every(Number.isSafeInteger) && from >= 0 && from < to && to - from <= FEED_BYTES;
    if (archive === undefined || database === undefined || logOf(database) !== log || !isValid) return [];
    const { files, content } = archive;
    keepForReader(archive);
    if (baseName !== undefined)
      return /^[\w-]+\.base$/.test(baseName)
        ? [files.read(baseName, from, to - from).toString('base64')]
        : [];
    const timelines = database.timelines.filter(({ id }) => id <= timeline);
    if (timelines.length === 0) return [];
    const state = { ...content.state, endLsn: to, database: { ...database, timelines } };
    return [Buffer.concat([...walRecords(files, state, from)]).toString('base64')];
  }
}

/** The files of an offer must outlast a new base copy, until their reader asks again. Reading a removed file fails. */
function keepForReader(archive: WalArchive): void {
  setTimeout(archive.pin(), STALL_MS).unref();
}

/** A range of an offer's WAL as records, or of its base copy as bytes. */
export async function* piecesOf(
  read: ReadPiece,
  { member, state }: OfferedArchive,
  range: Pick<WantedPiece, 'baseName' | 'from' | 'to'>,
): AsyncGenerator<Buffer> {
  const database = databaseOf(state);
  const source = { member, log: logOf(database), timeline: lastTimeline(database).id };
  for (let { from } = range; from < range.to; from += FEED_BYTES) {
    const { base64 } = await read({ ...source, ...range, from, to: Math.min(range.to, from + FEED_BYTES) });
    yield Buffer.from(base64, 'base64');
  }
}
