/** The database of an earlier moment, in a temporary directory of the command's machine (PG16). */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import { createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { STARTUP_TIMEOUT_MS } from '@synod/coordination/postgres/limits.ts';
import { databaseOf } from '@synod/coordination/postgres/log/log-state.ts';
import { listeningPort } from '@synod/network/sockets/open-port.ts';
import { withTimeout } from '@synod/runtime/time/waiting.ts';
import { ScratchDirectory } from '../../../host/scratch-directory.ts';
import { ArchiveFiles } from '../log/archive-files.ts';
import { negotiate } from '../proxy/client-ports.ts';
import { hangUp, joinStreams } from '../proxy/router.ts';
import { findPrograms, type ProgramChoice } from '../server/programs.ts';
import { recoverArchive } from '../server/restore-backup.ts';
import { ServerDirectory } from '../server/server-directory.ts';
import { ServerProcess } from '../server/server-process.ts';
import { MessageStream } from '../wire/message-stream.ts';
import { fatal, OPENING, readStartup } from '../wire/messages.ts';
import { fetchWay, type PastSource } from './past-sources.ts';

export interface PastOrder {
  readonly way: readonly PastSource[];
  readonly timeMs: number;
  readonly choice: ProgramChoice;
  /** The members' highest floor of free disk. One of them may share this disk. */
  readonly floorBytes: number;
  readonly interrupted: AbortSignal;
  readonly progress: (doing: string) => void;
}

const PARAMETERS = { fsync: 'off', autovacuum: 'off' };
const PREPARED = `select encode(convert_to(database, 'UTF8'), 'hex'), format('%L', gid) from pg_prepared_xacts`;

export class PastDatabase {
  /** A superuser of this copy alone, because the passwords of that time may be lost. */
  readonly user = `undo_${randomBytes(4).toString('hex')}`;
  readonly password = randomBytes(16).toString('hex');
  /** Only this user may enter it, because the members' role needs no password on the server's socket. */
  private readonly home = new ScratchDirectory('synod-undo');
  readonly directory = new ServerDirectory(join(this.home.path, 'server'));
  private readonly order: PastOrder;
  private readonly listener = createServer({ noDelay: true });
  private server: ServerProcess | undefined;

  constructor(order: PastOrder) {
    this.order = order;
  }

  /** @throws Error if the copy must go */
  readonly check = (): void => {
    if (this.order.interrupted.aborted) throw new Error('interrupted');
    this.server?.checkRunning();
    this.home.checkRoom(this.order.floorBytes);
  };

  /** Resolves to its port on 127.0.0.1, and the names of its databases. */
  async open(): Promise<{ port: number; databases: string[] }> {
    const { directory, check } = this;
    const { way, timeMs, choice, progress } = this.order;
    await findPrograms(choice);
    progress('Fetching the base copy and the WAL');
    const files = new ArchiveFiles(join(this.home.path, 'archive'));
    const content = await fetchWay(way, files, check);
    const database = databaseOf(content.state);
    directory.open(await findPrograms(choice, database));
    progress('Replaying the WAL');
    const target = { toTimeMicroseconds: timeMs * 1000 };
    // A paused recovery would keep the lock of a DROP TABLE that is about to commit. A promotion rolls that back.
    const promoted = await recoverArchive({
      directory,
      files,
      content,
      target,
      coversTarget: true,
      parameters: PARAMETERS,
      check,
    });
    this.server = promoted.server;
    await rm(files.directory, { recursive: true });
    const databases = await this.prepareForReaders(promoted.server);
    await promoted.server.stop();
    // No session can make a standby write.
    directory.writeFile('data/standby.signal', '');
    const server = new ServerProcess(directory, {
      parameters: { ...PARAMETERS, max_logical_replication_workers: '0' },
      capacitiesMin: database.capacities,
      printed() {},
    });
    this.server = server;
    await server.untilStarted(check);
    this.listener.on('connection', (socket) =>
      relay(socket.unref(), server).catch((error) => hangUp(socket, fatal(error))),
    );
    await once(this.listener.listen(0, '127.0.0.1'), 'listening');
    return { port: listeningPort(this.listener), databases };
  }

  async close(): Promise<void> {
    this.listener.close();
    await this.server?.kill();
    this.directory.close();
    await this.home.remove();
  }

  private prepareForReaders(server: ServerProcess): Promise<string[]> {
    return server.withConnection(async (connection) => {
      // They had not committed by then, and would hold their locks for ever.
      for (const [database = '', id] of await connection.query(PREPARED))
        await server.withConnection((inside) => inside.query(`rollback prepared ${id}`), {
          database: Buffer.from(database, 'hex').toString('latin1'),
        });
      await connection.query(`create role ${this.user} superuser login password '${this.password}'`);
      return (
        await connection.query('select datname from pg_database where not datistemplate order by 1')
      ).flat();
    });
  }
}

async function relay(socket: Socket, server: ServerProcess): Promise<void> {
  const client = new MessageStream(socket);
  const opening = await withTimeout(
    negotiate(client, { tls: false, plain: true }),
    STARTUP_TIMEOUT_MS,
    'the startup message',
  );
  if (opening === 'tls') return hangUp(socket);
  if (opening.readUInt32BE() === OPENING.cancel)
    return server.cancel(opening.toString('hex', 4)).then(() => hangUp(socket));
  const session = await server.openSession(readStartup(opening));
  joinStreams(client.release(), session);
}
