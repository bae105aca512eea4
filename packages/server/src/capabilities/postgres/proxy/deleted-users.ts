/**
 * Ends the logins of deleted users (MC18). A role counts as a user's only if it has a password from that user's credentials files.
 * It loses that password and its sessions, and keeps its rights and all that it owns.
 */
import { MEMBER_CALLER } from '@synod/coordination';
import { authModule } from '@synod/coordination/auth/auth-module.ts';
import { ROTATION_VERSION, setupModule } from '@synod/coordination/setup/setup-module.ts';
import { present } from '@synod/coordination/state/present.ts';
import type { BasicHost } from '../../../host/host.ts';
import type { LoginEnd } from '../../../host/old-secrets.ts';
import { answered } from '../../../host/own-calls.ts';
import { read, submit } from '../../../host/service-calls.ts';
import { lastingSecret } from '../../../services/access-keys/lasting-secret.ts';
import { currentPassphrases } from '../../../services/access-keys/secret-seal.ts';
import type { Supervisor } from '../roles/supervisor.ts';
import { quoted } from '../server/server-directory.ts';
import { BEYOND_MAX_CONNECTIONS } from '../server/server-process.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';
import type { ProxiedSession } from './client-session.ts';
import { LOW_GENERATIONS, passwordOf } from './password-rotation.ts';

/** Those without a password come first, because the others take long, and the rows grow old meanwhile. */
const ROLES = `select oid, rolname, coalesce(rolpassword, '') from pg_authid
  where (rolcanlogin or rolpassword is not null) and rolname not in ('postgres', current_user)
  order by rolpassword is not null`;
type RoleRow = [oid: string, role: string, verifier: string];

export class DeletedUsers {
  private readonly host: BasicHost;
  private readonly sessions: Iterable<ProxiedSession>;
  /** By role: a verifier that follows from no credentials file. Each password that is tried takes some 2 ms. */
  private readonly chosen = new Map<string, string>();
  /** What the last complete round began with. */
  private seen = '';

  constructor(host: BasicHost, sessions: Iterable<ProxiedSession>) {
    this.host = host;
    this.sessions = sessions;
  }

  /** Call it often. It finds deletions by any client, also those from a time when PostgreSQL was down. */
  async follow(supervisor: Supervisor | undefined): Promise<void> {
    const { service } = this.host;
    if (!isReady(supervisor) || !service.hasLeader) return;
    const facts = [
      answered(await read(service, authModule, false, (auth) => auth.revision)),
      answered(await read(service, setupModule, false, ({ setup }) => setup?.version)),
      this.host.clusterVersion(),
      supervisor.parts.archive.state.reign,
    ].join();
    if (facts === this.seen || this.host.clusterVersion() < ROTATION_VERSION) return;
    if (![...(await this.endAll(supervisor)).values()].includes('waiting')) this.seen = facts;
  }

  async end(supervisor: Supervisor | undefined, user: string): Promise<LoginEnd> {
    if (this.host.clusterVersion() < ROTATION_VERSION) return 'waiting';
    if (!isReady(supervisor)) return 'down';
    return (await this.endAll(supervisor, user)).get(user) ?? 'none';
  }

  /** Rounds may overlap. The first is long if there are many roles, and the round for one user must not wait for it. */
  private endAll(supervisor: Supervisor, only?: string): Promise<Map<string, LoginEnd>> {
    const { standby } = supervisor;
    const work = async (connection: SqlConnection) => {
      const roles = (await connection.query(ROLES)) as RoleRow[];
      // A user is older than its role's password, so this later read cannot miss one that exists.
      const orphans = answered(
        await read(this.host.service, authModule, true, (auth) =>
          roles.filter(([, role]) => role === (only ?? role) && auth.user(role) === undefined),
        ),
      );
      const ends = new Map<string, LoginEnd>();
      for (const row of orphans)
        ends.set(row[1], await this.endOne(supervisor, connection, row, only !== undefined));
      return ends;
    };
    const { server } = present(standby, 'only a ready member has a round');
    return server.withConnection(work, BEYOND_MAX_CONNECTIONS);
  }

  private async endOne(
    { primary }: Supervisor,
    connection: SqlConnection,
    [oid, role, verifier]: RoleRow,
    isAskedFor: boolean,
  ): Promise<LoginEnd> {
    const { service, log } = this.host;
    const stored = answered(
      await read(service, setupModule, false, (state) => state.passwordGeneration(role)),
    );
    if (verifier === '' && stored === 0) return 'none';
    if (verifier !== '') {
      const found = await this.generationOf(role, verifier, stored, isAskedFor);
      if (found === undefined) return 'chosen';
      if (primary === undefined) return 'waiting';
      // The user may have been added during a long round.
      if (answered(await read(service, authModule, true, (auth) => auth.user(role) !== undefined)))
        return 'none';
      // A later user of this name must not get the same password.
      const generation = Math.max(stored, found + 1);
      const raise = { module: 'setup', kind: 'raisePasswordGeneration', user: role, generation } as const;
      answered(await submit(service, setupModule, raise, MEMBER_CALLER));
      // ALTER ROLE would also take a password that somebody has set meanwhile.
      const changed = await connection.query(
        `update pg_authid set rolpassword = null where oid = ${oid} and rolpassword = E${quoted(verifier)} returning oid`,
      );
      if (changed.length === 0) return 'waiting';
      log.info('took the password from the PostgreSQL role of a deleted user', { user: role });
    }
    for (const session of this.sessions) session.endIfRevoked(new Map([[role, '']]), false);
    // A statement would run on without its client.
    await connection.query(
      `select pg_terminate_backend(pid) from pg_stat_activity where usesysid = ${oid} and backend_type in ('client backend', 'walsender')`,
    );
    return (await primary?.isInLog()) === false ? 'waiting' : 'ended';
  }

  /** Undefined: no credentials file of this user has the password. */
  private async generationOf(
    user: string,
    verifier: string,
    stored: number,
    isAskedFor: boolean,
  ): Promise<number | undefined> {
    if (!isAskedFor && this.chosen.get(user) === verifier) return undefined;
    // These would make the round over all roles ten times as long, at every start.
    const unstored = isAskedFor ? LOW_GENERATIONS : [];
    const passphrases = currentPassphrases(this.host.config.accessKeyPassphrases);
    for (const generation of new Set([stored, Math.max(0, stored - 1), ...unstored])) {
      const account = { capability: 'postgres', user, generation };
      const passwords = passphrases.map((passphrase) => lastingSecret(passphrase, account));
      if ((await passwordOf(verifier, passwords)) !== undefined) return generation;
    }
    this.chosen.set(user, verifier);
    return undefined;
  }
}

function isReady(supervisor: Supervisor | undefined): supervisor is Supervisor {
  return (
    supervisor?.standby !== undefined && (supervisor.role === 'primary' || supervisor.role === 'standby')
  );
}
