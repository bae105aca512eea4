/** Replicated PostgreSQL as a member serves it (docs/use/postgres.md, docs/internals/spec/postgres.md). */

import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { memberId } from '@synod/consensus';
import {
  DRAIN_MS,
  PRIMARY_WAIT_MS,
  RETRY_LAST_MS,
  USERS_LOOK_MS,
  WATCH_MS,
} from '@synod/coordination/postgres/limits.ts';
import { EMPTY_STATE, foundedDatabase } from '@synod/coordination/postgres/log/log-state.ts';
import { Changes } from '@synod/coordination/postgres/reign/changes.ts';
import { type SetupState, setupModule } from '@synod/coordination/setup/setup-module.ts';
import { CLOCK, sleep } from '@synod/runtime/time/waiting.ts';
import { groupDirectory } from '@synod/runtime/volume/group-directory.ts';
import { type GroupLog, remainsQuestion } from '../../engine/groups/groups-api.ts';
import type { BackupShare, BackupUnderWay } from '../../host/contract/backup.ts';
import type { RunningCapability } from '../../host/contract/capability.ts';
import { type HealthFinding, membersOf } from '../../host/health.ts';
import type { BasicHost } from '../../host/host.ts';
import { systemMemoryBytes } from '../../host/memory-limit.ts';
import { loginEndQuestion, secretsQuestion } from '../../host/old-secrets.ts';
import { ArchiveBackup, REPLAYS_DIRECTORY } from './backup/archive-backup.ts';
import { ArchiveService } from './backup/archive-service.ts';
import { WalHold } from './backup/wal-hold.ts';
import type { WalArchive } from './log/archive.ts';
import { openArchive, openArchiveGroup } from './log/archive-group.ts';
import { diskOfGroup } from './log/database-group.ts';
import { addPostgresMetrics } from './postgres-metrics.ts';
import { SqlPorts } from './proxy/client-ports.ts';
import { ProxiedSession } from './proxy/client-session.ts';
import { DeletedUsers } from './proxy/deleted-users.ts';
import { loginPace } from './proxy/login-pace.ts';
import { OperatorService } from './proxy/operator.ts';
import { OPERATOR_PARAMETER } from './proxy/operator-requests.ts';
import { PasswordRotation } from './proxy/password-rotation.ts';
import { hangUp, PrimaryRouter } from './proxy/router.ts';
import { databaseFindings } from './proxy/status-findings.ts';
import { VacuumHolds } from './replication/vacuum-holds.ts';
import { snapshotReceivers } from './roles/archive-source.ts';
import { equip } from './roles/equipment.ts';
import { PostgresPeers } from './roles/peers.ts';
import type { RoleParts } from './roles/role-parts.ts';
import { Supervisor } from './roles/supervisor.ts';
import { ServerDirectory } from './server/server-directory.ts';
import { bufferFindings } from './settings/buffer-fit.ts';
import { GROUP_NAME, type PostgresSettings, WITHOUT_JOBS, walSizesFor } from './settings/settings.ts';
import type { MessageStream } from './wire/message-stream.ts';
import { OPENING, readStartup, type StartupRequest } from './wire/messages.ts';

export class Postgres implements RunningCapability {
  private readonly host: BasicHost;
  private readonly settings: PostgresSettings;
  private readonly listeners: readonly [toPrimary: SqlPorts, toOwnCopy: SqlPorts];
  private readonly peers: PostgresPeers;
  private readonly passwords: PasswordRotation;
  private readonly hold: WalHold;
  private readonly archiveService: ArchiveService;
  private readonly changes = new Changes(CLOCK);
  private readonly logListeners = new Set<() => void>();
  private readonly stopping = new AbortController();
  private readonly sessions = new Set<ProxiedSession>();
  /** From `serve` on. */
  private setups: SetupState | undefined;
  /** While the group is open. */
  private running:
    | { readonly group: GroupLog; readonly router: PrimaryRouter; readonly operator: OperatorService }
    | undefined;
  /** Of the last time that the group was open. */
  private ended: Promise<void> | undefined;
  private isLeaving = false;
  /** Set while the group has no leader that this member knows. */
  private leaderless: NodeJS.Timeout | undefined;

  constructor(host: BasicHost, settings: PostgresSettings) {
    this.host = host;
    this.settings = settings;
    this.peers = new PostgresPeers(host.streams);
    this.passwords = new PasswordRotation(host);
    this.hold = new WalHold(host);
    this.archiveService = new ArchiveService(host, () => this.running?.router.supervisor.parts);
    const portsFor = (urls: readonly string[], isForReads: boolean): SqlPorts =>
      new SqlPorts({
        host,
        urls,
        serve: (client, opening) => this.serveClient(client, opening, isForReads),
      });
    this.listeners = [portsFor(settings.listenUrls, false), portsFor(settings.listenReadUrls, true)];
    host.members.serve(secretsQuestion('postgres'), (revocation) =>
      this.passwords.oldSecrets(this.running?.router.supervisor, this.sessions, revocation),
    );
    for (const role of ['primary', 'standby'])
      host.routes.addText({
        path: `/postgres/${role}`,
        answer: () => [this.roleForBalancers === role ? 200 : 503, this.roleForBalancers],
      });
  }

  /** Only a start that can be taken back fails for PostgreSQL's sake (PG16). */
  async prepare(): Promise<void> {
    const { isTryingSettings = false, isFirstStart } = this.host.config;
    const archive = this.openArchive();
    const { home } = this;
    // A directory that cannot be written takes the group down.
    await rm(join(home, REPLAYS_DIRECTORY), { recursive: true, force: true }).catch(() => {});
    const database = foundedDatabase(archive?.state ?? EMPTY_STATE);
    if (!isTryingSettings && !(isFirstStart && database === undefined)) return;
    const directory = new ServerDirectory(join(home, 'server'));
    await equip({ directory, settings: this.settings }, database, isTryingSettings).finally(() =>
      directory.close(),
    );
  }

  async listen(): Promise<void> {
    const [toPrimary, toOwnCopy] = this.listeners;
    await toPrimary.listen('postgres');
    await toOwnCopy.listen('postgresRead');
  }

  serve(): void {
    const { metrics } = this.host;
    addPostgresMetrics(
      metrics,
      () => this.running?.router.supervisor,
      () => this.sessions.size,
    );
    const memoryBytes = () => Math.max(systemMemoryBytes(), this.host.config.memoryBytesMax ?? 0);
    this.host.checks.ofMember.push(() => bufferFindings(this.settings.parameters, memoryBytes()));
    this.passwords.follow();
    this.hold.follow(() => this.running?.router.supervisor.parts.archive);
    this.host.follow(setupModule, (state) => {
      this.setups = state;
    });
    if (this.host.config.isManaged) this.followUsers();
    void this.keepGroupOpen();
  }

  async health(without: readonly string[]): Promise<HealthFinding[]> {
    if (this.running === undefined) return [];
    const off = (await membersOf(this.host.service)).filter(({ id }) => without.includes(id));
    return databaseFindings(
      await this.running.operator.status(),
      off.map(({ name }) => name),
    );
  }

  isServed(): boolean {
    const { role, failsLogins } = this.running?.router.supervisor.report() ?? {};
    return (role === 'primary' || role === 'standby') && !failsLogins;
  }

  async beforeBackup(): Promise<void> {
    await this.running?.router.supervisor.renewBaseCopy();
  }

  backup(underWay: BackupUnderWay): BackupShare {
    const parts = {
      groups: this.host.groups,
      hold: this.hold,
      archives: this.archiveService,
      running: () => this.running?.router.supervisor.parts,
      readArchive: () => this.openArchive(),
    };
    return new ArchiveBackup(parts, underWay);
  }

  async handOver(): Promise<void> {
    this.isLeaving = true;
    for (const listener of this.listeners) listener.stopListening();
    for (const session of this.sessions) session.endWhenIdle();
    await Promise.all([
      this.running?.router.supervisor.leave(),
      this.changes.until(() => this.sessions.size === 0, DRAIN_MS),
    ]);
  }

  async shutDown(): Promise<void> {
    for (const listener of this.listeners) listener.close();
  }

  async stop(): Promise<void> {
    if (this.stopping.signal.aborted) return;
    this.stopping.abort();
    this.changes.notify();
    await this.shutDown();
    await this.running?.group.close();
    await this.ended;
  }

  private followUsers(): void {
    const { host } = this;
    const users = new DeletedUsers(host, this.sessions);
    const supervisor = () => this.running?.router.supervisor;
    host.members.serve(loginEndQuestion('postgres'), (user) => users.end(supervisor(), user));
    host.tasks.repeat('end the database logins that were revoked', USERS_LOOK_MS, () => {
      this.passwords.endMissedSessions(this.sessions);
      return users.follow(supervisor());
    });
  }

  private remainsAt(member: string): string[] {
    if (this.running === undefined) throw new Error("PostgreSQL's group is not open");
    return this.running.router.supervisor.parts.archive.state.primary === member
      ? ["is still PostgreSQL's primary. `synod postgres status` shows whether a standby is ready"]
      : [];
  }

  private get roleForBalancers(): string {
    if (this.isLeaving) return 'stopping';
    return this.running?.group.replica.status().leader === undefined
      ? 'without a quorum'
      : this.running.router.supervisor.role;
  }

  private get groupName(): string {
    return this.host.groups.currentName(GROUP_NAME);
  }

  private get home(): string {
    return groupDirectory(this.host.config.dataDirectory, this.groupName);
  }

  /** After a removal, only `synod enable` asks for a new database, or else a new start with the flags. */
  private get isRemoved(): boolean {
    const { groupName, peers, host } = this;
    if (groupName === GROUP_NAME || host.groups.list().some(({ name }) => name === groupName)) return false;
    if (!host.config.isManaged) return groupName !== (peers.group ?? groupName);
    return !this.setups?.setup?.settings['with']?.split(',').includes('postgres');
  }

  private openArchive(): WalArchive | undefined {
    return openArchive(this.host.groups, this.home, {
      heldFromLsn: (content) => this.hold.heldFromLsn(content),
      changed: (isOnlyWal) => this.logChanged(isOnlyWal),
      receivers: snapshotReceivers(this.host, this.peers),
    });
  }

  /** After a fault, the archive and the journal are read anew. */
  private async keepGroupOpen(): Promise<void> {
    const { signal } = this.stopping;
    while (!signal.aborted) {
      const { home, isRemoved } = this;
      const archive = isRemoved ? undefined : this.openArchive();
      const directory = new ServerDirectory(join(home, 'server'));
      if (archive !== undefined) await this.runGroup({ home, directory, archive });
      else await sleep(isRemoved ? WATCH_MS : RETRY_LAST_MS, signal);
      directory.close();
    }
  }

  /** Resolves when the group has closed, and PostgreSQL has ended. */
  private async runGroup(files: Pick<RoleParts, 'home' | 'directory' | 'archive'>): Promise<void> {
    const { host, changes, settings, groupName } = this;
    const { archive } = files;
    if (this.peers.group !== groupName)
      host.members.serve(remainsQuestion(groupName), (member) => this.remainsAt(member));
    this.peers.enter(groupName, (stream) => void (this.running?.router.accept(stream) ?? stream.destroy()));
    const holds = new VacuumHolds();
    const group = await openArchiveGroup(host.groups, archive, {
      hear: (member, feedback) => holds.hear(member, feedback),
      observe: (event) => {
        if (event.kind === 'roleChanged') this.leaderChanged(event.leader !== undefined);
      },
    });
    if (group === undefined || group.closing.aborted || this.stopping.signal.aborted)
      return archive.abandon();
    const { floorBytes } = host.disk.figures(groupName);
    const held = host.config.isIsolated && WITHOUT_JOBS;
    const supervisor = new Supervisor({
      ...files,
      self: memberId(host.service.memberId),
      clock: CLOCK,
      replica: group.replica,
      listeners: this.logListeners,
      peers: this.peers,
      holds,
      tell: group.tell,
      clusterVersion: () => host.clusterVersion(),
      reaches: (member) => host.reaches(member),
      links: host.links,
      isDrained: () => host.groups.isDrained(host.service.memberId),
      electionTimeoutMs: host.config.electionTimeoutMs,
      log: host.log,
      tasks: host.tasks,
      disk: diskOfGroup(host.disk, groupName),
      stopped: AbortSignal.any([this.stopping.signal, group.closing]),
      settings: { ...settings, parameters: { ...walSizesFor(floorBytes), ...settings.parameters, ...held } },
      passwordOf: (role) => this.passwords.ofUser(role),
      changes,
    });
    const router = new PrimaryRouter(supervisor);
    this.running = { group, router, operator: new OperatorService(router, host.service, host.audit) };
    this.ended = this.afterClose(group, supervisor);
    changes.notify();
    await this.ended;
  }

  private async afterClose({ closing }: GroupLog, supervisor: Supervisor): Promise<void> {
    const { archive } = supervisor.parts;
    await once(closing, 'abort');
    this.running = undefined;
    this.changes.notify();
    if (!this.stopping.signal.aborted) for (const session of this.sessions) session.abandon();
    await supervisor.ended;
    await (this.stopping.signal.aborted ? archive.close() : archive.abandon());
  }

  private leaderChanged(hasLeader: boolean): void {
    this.changes.notify();
    if (hasLeader) {
      clearTimeout(this.leaderless);
      this.leaderless = undefined;
    } else
      this.leaderless ??= setTimeout(() => {
        for (const session of this.sessions) session.abandonIfLocking();
      }, this.host.config.electionTimeoutMs * this.host.service.distanceFactor).unref();
  }

  private logChanged(isOnlyWal: boolean): void {
    for (const listener of this.logListeners) listener();
    if (isOnlyWal) return;
    this.changes.notify();
    for (const session of this.sessions) session.review();
  }

  private async serveClient(client: MessageStream, opening: Buffer, isForReads: boolean): Promise<void> {
    const { stream } = client;
    if (this.isRemoved) throw new Error('PostgreSQL was removed from this cluster by `synod disable`');
    const fault = () => this.host.groups.faultOf(this.groupName);
    await this.changes.until(
      () => (this.running ?? fault()) !== undefined || stream.destroyed,
      PRIMARY_WAIT_MS,
    );
    if (this.running === undefined && fault() !== undefined)
      throw new Error(`the database is down at this member. Connect to another one. The cause: ${fault()}`);
    if (this.running === undefined)
      throw new Error('the database is not available: this member has not reached a quorum yet');
    const { router, operator } = this.running;
    if (opening.readUInt32BE() === OPENING.cancel) {
      const key = opening.toString('hex', 4);
      await Promise.allSettled([
        router.askPrimary({ kind: 'cancel', key }),
        isForReads && router.supervisor.standby?.server.cancel(key),
      ]);
      return hangUp(stream);
    }
    const { remoteAddress: host, remotePort: port } = stream as Socket;
    let startup: StartupRequest = {
      ...readStartup(opening),
      client: host === undefined ? undefined : { host, port },
    };
    const pace = loginPace(this.host.passwords.pace, stream, startup);
    if (OPERATOR_PARAMETER in startup.parameters) return operator.serve(client, startup, pace);
    if (isForReads)
      startup = { ...startup, parameters: { ...startup.parameters, default_transaction_read_only: 'on' } };
    const upstream = await (isForReads
      ? router.toOwnCopy(stream, startup)
      : router.toPrimary(stream, startup));
    const { passwords } = this;
    const tracker = passwords.isInGrace
      ? await passwords.logIn(client, upstream.stream, startup, pace)
      : undefined;
    const session = new ProxiedSession(client.release(), startup, router, upstream, pace, tracker);
    if (stream.destroyed) return;
    this.sessions.add(session);
    stream.once('close', () => this.sessions.delete(session));
    if (this.isLeaving) session.endWhenIdle();
  }
}
