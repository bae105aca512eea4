/**
 * Replaces the passwords that follow from `cluster.key` (MC13). A role has only one password, so it gets the new one at once. During the
 * grace period the proxy turns a proof of the old password into a proof of the new one. The salt of the new password is a MAC of the old
 * one, so the server's challenge tells the proxy which old password counts, if any.
 */
import { createHmac } from 'node:crypto';
import type { Duplex } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ROOT } from '@synod/coordination/auth/auth-commands.ts';
import { authModule } from '@synod/coordination/auth/auth-module.ts';
import { STARTUP_BYTES_MAX, STARTUP_TIMEOUT_MS } from '@synod/coordination/postgres/limits.ts';
import { isInGrace, type SetupState, setupModule } from '@synod/coordination/setup/setup-module.ts';
import { present } from '@synod/coordination/state/present.ts';
import { sleep, withTimeout } from '@synod/runtime/time/waiting.ts';
import type { BasicHost } from '../../../host/host.ts';
import type { OldSecret, Revocation } from '../../../host/old-secrets.ts';
import { answered } from '../../../host/own-calls.ts';
import { read } from '../../../host/service-calls.ts';
import { lastingPassphrase, lastingSecret } from '../../../services/access-keys/lasting-secret.ts';
import { currentPassphrases, isSameSecret } from '../../../services/access-keys/secret-seal.ts';
import { SessionTracker } from '../moving/session-tracker.ts';
import type { Supervisor } from '../roles/supervisor.ts';
import { MessageStream } from '../wire/message-stream.ts';
import {
  ANSWER,
  AUTHENTICATION,
  int32,
  message,
  readFailure,
  type StartupRequest,
} from '../wire/messages.ts';
import { finalMessages, passwordSecret, type ScramTranscript, verifierOf } from '../wire/scram.ts';
import type { ProxiedSession } from './client-session.ts';
import { type LoginPace, roleOf } from './login-pace.ts';

const ITERATIONS = 4096;
/** A role can store any count with its password. One above this is not tried. */
const ITERATIONS_MAX = 16 * ITERATIONS;
/** Earlier releases did not store a user's generation, so these are always tried. */
export const LOW_GENERATIONS = [...Array(10).keys()];
/** Stands for the old password of a role that gets no grace period. */
const NONE = '';

/** A role is privileged if it can become one that reaches the member's files or other roles. */
const ROLES = `select rolname, quote_ident(rolname), rolpassword, exists (
    select from pg_authid other where pg_has_role(own.oid, other.oid, 'member') and (other.rolsuper or other.rolcreaterole
      or other.rolname in ('pg_read_server_files', 'pg_write_server_files', 'pg_execute_server_program'))
  ) from pg_authid own where rolpassword is not null`;
type RoleRow = [role: string, quotedRole: string, verifier: string, isPrivileged: string];

export class PasswordRotation {
  private readonly host: BasicHost;
  private state: SetupState | undefined;
  /** The last revocation for which it has ended sessions. Undefined: it has not seen the setup yet. */
  private endedFor: string | undefined;

  constructor(host: BasicHost) {
    this.host = host;
  }

  follow(): void {
    this.host.follow(setupModule, (state) => {
      this.state = state;
    });
  }

  /** The primary changes the passwords, and a standby rejects until it has replayed that. Each ends the sessions of its own clients. */
  async oldSecrets(
    supervisor: Supervisor | undefined,
    sessions: Iterable<ProxiedSession>,
    { keyId, revokes, isDoneElsewhere }: Revocation,
  ): Promise<OldSecret[]> {
    if (supervisor?.standby === undefined && isDoneElsewhere) {
      // Without a server, it cannot tell which sessions have an old password.
      if (revokes !== undefined) this.endAll(sessions, `${keyId} ${revokes}`);
      return [];
    }
    if (supervisor?.standby === undefined || this.state?.setup?.rotation?.keyId !== keyId)
      throw new Error('PostgreSQL is not ready. See `synod postgres status`');
    const { initialPassword = [] } = supervisor.parts.archive.state.database ?? {};
    const left: OldSecret[] = [];
    const salts = new Map<string, string>();
    await supervisor.standby.server.withConnection(async (connection) => {
      for (const [role, quotedRole, verifier, isPrivileged] of (await connection.query(ROLES)) as RoleRow[]) {
        const { current, former } = this.passwordsOf(role);
        const password = await passwordOf(verifier, [current, ...former].concat(initialPassword));
        let { salt } = partsOf(verifier);
        if (password === undefined)
          left.push({
            owner: `PostgreSQL role ${role}`,
            state: 'chosen',
            remedy: `in psql: \\password ${quotedRole}`,
          });
        else if (password !== current && revokes !== undefined) {
          if (supervisor.primary === undefined)
            throw new Error('its standby does not have the new passwords yet');
          salt = saltFor(current, isPrivileged === 't' || password === initialPassword ? NONE : password);
          await connection.query(
            `alter role ${quotedRole} password '${verifierOf(current, salt, ITERATIONS)}'`,
          );
        }
        const hasGrace = former.some((old) => saltFor(current, old) === salt);
        const isRevoked = salt === saltFor(current, NONE);
        if (isRevoked || (hasGrace && revokes === 'applications')) salts.set(role, salt);
        if (role !== 'postgres' && (isRevoked || (hasGrace && this.isInGrace)))
          left.push({
            owner: `PostgreSQL role ${role}`,
            state: isRevoked ? 'revoked' : 'inGrace',
            remedy: 'use the new credentials file of its user',
          });
      }
    });
    if (revokes === undefined) return left;
    for (const session of sessions) session.endIfRevoked(salts, revokes === 'applications');
    this.endedFor = `${keyId} ${revokes}`;
    if ((await supervisor.primary?.isInLog()) === false) throw new Error('PostgreSQL has no quorum');
    return left;
  }

  /** Call it often. A member that was silent during the last stage of a rotation was not asked to end its sessions. */
  endMissedSessions(sessions: Iterable<ProxiedSession>): void {
    if (this.state?.setup === undefined) return;
    const { keyId = '', stage = 'done' } = this.state.setup.rotation ?? {};
    const revocation = `${keyId} applications`;
    this.endedFor ??= stage === 'done' ? revocation : '';
    if (stage === 'done') this.endAll(sessions, revocation);
  }

  private endAll(sessions: Iterable<ProxiedSession>, revocation: string): void {
    if (this.endedFor !== revocation) for (const session of sessions) session.endForRotation();
    this.endedFor = revocation;
  }

  get isInGrace(): boolean {
    return isInGrace(this.state?.setup?.rotation);
  }

  /** Relays a login up to the server's verdict. The tracker has seen it as the server did. @throws SqlFailure (as a rejection) */
  async logIn(
    client: MessageStream,
    upstream: Duplex,
    startup: StartupRequest,
    pace: LoginPace,
  ): Promise<SessionTracker> {
    const server = new MessageStream(upstream);
    try {
      return await withTimeout(
        this.relay({ client, server }, roleOf(startup), pace),
        STARTUP_TIMEOUT_MS,
        'the login',
      );
    } catch (error) {
      upstream.destroy();
      throw error;
    } finally {
      server.release();
    }
  }

  private async relay(
    { client, server }: Record<'client' | 'server', MessageStream>,
    role: string,
    pace: LoginPace,
  ): Promise<SessionTracker> {
    const tracker = new SessionTracker();
    let translated: ReturnType<typeof finalMessages> | undefined;
    for (;;) {
      const { type, body } = await server.nextOfAnyType();
      if (tracker.awaitsVerdict) await sleep(pace(type !== ANSWER.error));
      if (type === ANSWER.error) throw readFailure(body);
      const step = type === ANSWER.authentication ? body.readInt32BE() : undefined;
      tracker.answers.scan(message(type, body));
      await client.send(
        translated && step === AUTHENTICATION.saslFinal
          ? message(type, int32(step), Buffer.from(translated.serverFinal))
          : message(type, body),
      );
      if (step === undefined) continue;
      if (step !== AUTHENTICATION.sasl && step !== AUTHENTICATION.saslContinue) return tracker;
      const reply = await client.nextOfAnyType(STARTUP_BYTES_MAX);
      const [clientFirst, serverFirst] = tracker.belongings().login;
      if (tracker.salt !== undefined)
        translated = this.translate(role, tracker.salt, [clientFirst, serverFirst, reply.body.toString()]);
      tracker.hasOldPassword = translated !== undefined;
      const request = message(reply.type, translated ? Buffer.from(translated.clientFinal) : reply.body);
      tracker.requests.scan(request);
      await server.send(request);
    }
  }

  /** The last messages as each side expects them. Undefined: the client has not proved an old password that still counts. */
  private translate(role: string, salt: string, transcript: ScramTranscript) {
    const { current, former } = this.passwordsOf(role);
    const old = former.find((one) => saltFor(current, one) === salt);
    if (old === undefined || !this.isInGrace) return undefined;
    const finalsWith = (password: string) =>
      finalMessages(transcript, passwordSecret(password)(Buffer.from(salt, 'base64'), ITERATIONS));
    const { clientFinal, serverFinal } = finalsWith(old);
    return isSameSecret(clientFinal, transcript[2]) ? { ...finalsWith(current), serverFinal } : undefined;
  }

  /** Undefined: no user has the role's name. */
  async ofUser(role: string): Promise<string | undefined> {
    const user = answered(await read(this.host.service, authModule, false, (auth) => auth.user(role)));
    return role === 'postgres' || user !== undefined ? this.passwordsOf(role).current : undefined;
  }

  private passwordsOf(role: string): { current: string; former: string[] } {
    const state = present(this.state, 'a rotation is known from the state');
    const user = role === 'postgres' ? ROOT : role;
    const account = { capability: 'postgres', user, generation: state.passwordGeneration(user) };
    const passphrases = currentPassphrases(this.host.config.accessKeyPassphrases);
    const newest = lastingPassphrase(passphrases, present(state.setup, 'a rotation is a part of the setup'));
    const generations = [...new Set([account.generation, ...LOW_GENERATIONS])];
    return {
      current: lastingSecret(newest, account),
      former: passphrases
        .filter((passphrase) => passphrase !== newest)
        .flatMap((passphrase) =>
          generations.map((generation) => lastingSecret(passphrase, { ...account, generation })),
        ),
    };
  }
}

function saltFor(current: string, old: string): string {
  return createHmac('sha256', current).update(`replaces ${old}`).digest().toString('base64', 0, 16);
}

function partsOf(verifier: string): { iterations: number; salt: string } {
  const [, iterations = 0, salt = ''] = /\$(\d+):([^$]+)/.exec(verifier) ?? [];
  return { iterations: Number(iterations), salt };
}

export async function passwordOf(
  verifier: string,
  candidates: readonly string[],
): Promise<string | undefined> {
  const { iterations, salt } = partsOf(verifier);
  if (iterations < 1 || iterations > ITERATIONS_MAX) return undefined;
  for (const candidate of candidates) {
    await nextTurn();
    if (verifierOf(candidate, salt, iterations) === verifier) return candidate;
  }
  return undefined;
}
