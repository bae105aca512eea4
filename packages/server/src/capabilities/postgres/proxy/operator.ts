/** Answers `synod postgres`. The member's own PostgreSQL checks the password, so the status needs no quorum. */

import type { Socket } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type MemberId, memberId } from '@synod/consensus';
import {
  QUESTION_MS,
  STALL_MS,
  STARTUP_BYTES_MAX,
  STARTUP_TIMEOUT_MS,
} from '@synod/coordination/postgres/limits.ts';
import { foundedDatabase, lastTimeline } from '@synod/coordination/postgres/log/log-state.ts';
import { lsnText } from '@synod/coordination/postgres/log/positions.ts';
import { catchUp } from '@synod/coordination/postgres/reign/reign.ts';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import { present } from '@synod/coordination/state/present.ts';
import { sleep, withTimeout } from '@synod/runtime/time/waiting.ts';
import { type Audit, namesIn, SIGN_IN } from '../../../base/log/audit-entry.ts';
import { continuedImage, resumeLsn, wholeImage } from '../log/archive-image.ts';
import { MEMBER_NAME } from '../settings/settings.ts';
import { MessageStream } from '../wire/message-stream.ts';
import {
  ANSWER,
  AUTHENTICATION,
  COPY,
  message,
  OPENING,
  READY,
  readFailure,
  SQL_STATE,
  SqlFailure,
  type StartupRequest,
} from '../wire/messages.ts';
import type { LoginPace } from './login-pace.ts';
import {
  type BackupPosition,
  OPERATOR_PARAMETER,
  OPERATOR_VERSION,
  type OperatorRequest,
  type PostgresMemberStatus,
  type PostgresStatus,
} from './operator-requests.ts';
import type { PrimaryRouter } from './router.ts';

const NEEDS_SUPERUSER = new SqlFailure(
  SQL_STATE.noPrivilege,
  'this command needs a superuser, such as postgres',
);

const upgrades = () => import('../upgrade/questions.ts');

export class OperatorService {
  private readonly router: PrimaryRouter;
  private readonly service: CoordinationService;
  private readonly audit: Audit | undefined;

  constructor(router: PrimaryRouter, service: CoordinationService, audit: Audit | undefined) {
    this.audit = audit;
    this.router = router;
    this.service = service;
  }

  /** Rejects when the connection ends or a request fails. */
  async serve(
    client: MessageStream,
    { parameters, client: address }: StartupRequest,
    pace: LoginPace,
  ): Promise<void> {
    if (parameters[OPERATOR_PARAMETER] !== OPERATOR_VERSION)
      throw new SqlFailure(SQL_STATE.notSupported, 'this command needs a newer member');
    const user = parameters['user'] ?? '';
    const from = { protocol: 'postgres', address: (client.stream as Socket).remoteAddress };
    await this.logIn(client, user, pace, address).catch((error: unknown) => {
      const code = error instanceof SqlFailure ? error.code : undefined;
      this.audit?.({ ...from, action: SIGN_IN, target: { user }, outcome: code ? 'denied' : 'failed', code });
      throw error;
    });
    const answerAudited = async (
      request: { kind: string; to?: string | undefined },
      work: Promise<unknown>,
    ): Promise<void> => {
      const outcome = await work.then(
        () => 'ok' as const,
        () => 'failed' as const,
      );
      this.audit?.({ ...from, user, action: request.kind, target: namesIn(request, /^to$/), outcome });
      client.sendJson(await work);
    };
    await client.send(READY);
    for (;;) {
      const request = await client.nextJson<OperatorRequest>();
      if (request.kind === 'status') client.sendJson(await this.status());
      else if (request.kind === 'handOver') await answerAudited(request, this.handOver(request.to));
      else if (request.kind === 'backup') await answerAudited(request, this.backUp(client, request.since));
      else if (request.kind === 'upgrade') {
        const action = request.isCheck ? 'checkUpgrade' : 'upgrade';
        const names = await this.names();
        await answerAudited(
          { kind: action, to: request.major?.toString() },
          (await upgrades()).beginUpgrade(this.router, request, names),
        );
      } else if (request.kind === 'cancelUpgrade')
        await answerAudited(request, (await upgrades()).viewUpgrade(this.router, 'cancel', request));
      else if (request.kind === 'upgradeProgress')
        client.sendJson(await (await upgrades()).viewUpgrade(this.router, 'progress', request));
      else throw new SqlFailure(SQL_STATE.notSupported, 'this member does not know the request');
    }
  }

  async status(): Promise<PostgresStatus> {
    const { supervisor } = this.router;
    const { archive, peers, self, replica } = supervisor.parts;
    const { endLsn, database, primary, phase } = archive.state;
    const names = await this.names();
    const describe = async ([id, name]: [MemberId, string]): Promise<PostgresMemberStatus> => {
      const report = id === self ? supervisor.report() : await peers.report(id, QUESTION_MS);
      if (report === undefined) return { name, role: 'unreachable' };
      const { role, version, build, freeBytes, problem, failsLogins, haltedSubscriptions, lsn } = report;
      return {
        name,
        role,
        version,
        build,
        freeBytes,
        problem,
        ...(failsLogins && { failsLogins }),
        ...(haltedSubscriptions?.length && { haltedSubscriptions }),
        misfit: report.misfit,
        ...(report.findings?.length && { findings: report.findings }),
        transactionIdAge: report.transactionIdAge,
        lagBytes: role === 'standby' ? Math.max(0, endLsn - lsn) : undefined,
      };
    };
    const members = (await Promise.all([...names].map(describe))).sort((one, other) =>
      one.name.localeCompare(other.name),
    );
    const isServing = phase === 'serving' && primary !== undefined && replica.status().leader !== undefined;
    return {
      primary: members.find(
        ({ name, role }) => isServing && role === 'primary' && name === names.get(primary),
      )?.name,
      timeline: database?.timelines.at(-1)?.id ?? 0,
      lsn: lsnText(endLsn),
      members,
    };
  }

  private async logIn(
    client: MessageStream,
    user: string,
    pace: LoginPace,
    address: StartupRequest['client'],
  ): Promise<void> {
    const { supervisor } = this.router;
    await supervisor.parts.changes.until(
      () => supervisor.standby !== undefined || supervisor.role === 'upgrading' || client.stream.destroyed,
      supervisor.patienceMs,
    );
    if (supervisor.standby === undefined)
      throw new Error(
        `this member's PostgreSQL is ${supervisor.role}, and cannot check the password. See its log, or ask another member`,
      );
    const socket = await supervisor.standby.server.openSession({
      version: OPENING.version3,
      parameters: { user, database: MEMBER_NAME },
      client: address,
    });
    try {
      if (
        !(await withTimeout(
          relayLogin(client, new MessageStream(socket), pace),
          STARTUP_TIMEOUT_MS,
          'the login',
        ))
      )
        throw NEEDS_SUPERUSER;
    } catch (error) {
      throw error instanceof SqlFailure && error.code === SQL_STATE.noPrivilege ? NEEDS_SUPERUSER : error;
    } finally {
      socket.destroy();
    }
  }

  private async handOver(name: string | undefined): Promise<string> {
    const { archive, changes } = this.router.supervisor.parts;
    const names = await this.names();
    const to = [...names.keys()].find((id) => names.get(id) === name);
    if (name !== undefined && to === undefined)
      throw new Error(`there is no member ${name}. The members are ${[...names.values()].sort().join(', ')}`);
    await this.needQuorum();
    const { reign, primary } = archive.state;
    if (name !== undefined && to === primary) return name;
    if ((await this.router.askPrimary({ kind: 'handOver', to })) !== true)
      throw new Error(await this.whyNotReady(name));
    const isDone = (): boolean => archive.state.reign > reign && archive.state.phase === 'serving';
    for (let busyAtMs = performance.now(); !(await changes.until(isDone, QUESTION_MS)); ) {
      // There is no primary for a part of the hand-over.
      const report = await this.router.askPrimary({ kind: 'report' }).catch(() => undefined);
      if (report?.isHandingOver || report?.role === 'promoting') busyAtMs = performance.now();
      if (performance.now() - busyAtMs > STALL_MS)
        throw new Error('the hand-over has not finished yet. See "synod postgres status"');
    }
    const successor = present(archive.state.primary, 'every reign has a primary');
    return names.get(successor) ?? successor;
  }

  private async whyNotReady(name: string | undefined): Promise<string> {
    const member = (await this.status()).members.find((one) => one.name === name);
    const role = member?.role === 'standby' || member === undefined ? undefined : `it is ${member.role}`;
    const reason = member?.problem ?? member?.misfit ?? role;
    return `${name === undefined ? 'no member is' : `${name} is not`} ready to take over${reason === undefined ? '' : `: ${reason}`}. See "synod postgres status"`;
  }

  /** Sends everything that was committed before the request. */
  private async backUp(client: MessageStream, since: BackupPosition | undefined): Promise<BackupPosition> {
    await this.needQuorum();
    const { archive } = this.router.supervisor.parts;
    const { content, files } = archive;
    const founded = foundedDatabase(content.state);
    if (founded === undefined || content.base === undefined)
      throw new SqlFailure(SQL_STATE.cannotConnectNow, 'the database is still being created. Try again');
    const database = { ...founded, initialPassword: undefined };
    // Without its seed, an upgrade under way stays out of the backup.
    const state = { ...content.state, database, slots: undefined, seedBytes: 0 };
    const position = {
      database: `${database.systemId}/${database.foundedLsn}${database.lineage ?? ''}`,
      timeline: lastTimeline(database).id,
      lsn: state.endLsn,
      earliestMs: since?.earliestMs ?? content.base.takenAtMs,
    };
    let records = wholeImage(files, { ...content, state });
    if (since !== undefined) {
      const lsn = resumeLsn(content, since);
      if (since.database !== position.database || lsn === undefined)
        throw new SqlFailure(
          SQL_STATE.wrongState,
          `the member does not have the WAL that continues this backup${since.database === position.database ? '' : ', because the database was upgraded or replaced'}. Begin a new backup`,
        );
      records = continuedImage(files, state, lsn, since.timeline === position.timeline);
    }
    await sendRecords(client, records).finally(archive.pin());
    return position;
  }

  private async needQuorum(): Promise<void> {
    if (!(await catchUp(this.router.supervisor.parts.replica)))
      throw new Error('this member reaches no quorum');
  }

  private names(): Promise<Map<MemberId, string>> {
    return new Promise((resolve, reject) =>
      this.service.members(false, {
        complete: (list) => {
          if (list.kind === 'memberList')
            resolve(new Map(list.members.map(({ id, name }) => [memberId(id), name || id])));
          else reject(new Error(`this member cannot list the members (${list.code})`));
        },
      }),
    );
  }
}

/** Resolves to whether the client has logged in as a superuser. */
async function relayLogin(client: MessageStream, server: MessageStream, pace: LoginPace): Promise<boolean> {
  let isSuperuser = false;
  for (let step: number | undefined; ; ) {
    const { type, body } = await server.nextOfAnyType();
    if (step === AUTHENTICATION.saslContinue) await sleep(pace(type !== ANSWER.error));
    if (type === ANSWER.error) throw readFailure(body);
    if (type === ANSWER.ready) return isSuperuser;
    if (type === ANSWER.parameter && body.toString() === 'is_superuser\0on\0') isSuperuser = true;
    if (type !== ANSWER.authentication) continue;
    await client.send(message(type, body));
    step = body.readInt32BE();
    if (step !== AUTHENTICATION.sasl && step !== AUTHENTICATION.saslContinue) continue;
    const reply = await client.nextOfAnyType(STARTUP_BYTES_MAX);
    await server.send(message(reply.type, reply.body));
  }
}

/** A client that stops reading must not keep the archive from removing files. */
async function sendRecords(client: MessageStream, records: Iterable<Buffer>): Promise<void> {
  for (const record of records) {
    await withTimeout(client.send(message(COPY.data, record)), STALL_MS, 'sending a piece of the backup');
    await nextTurn();
  }
  client.stream.write(message(COPY.done));
}
