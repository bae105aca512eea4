/** Tries the credentials in a copy of a member's directory at every port of the drill's cluster that asks for any. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { API_PATH } from '@synod/dashboard/api/calls.ts';
import { withTimeout } from '@synod/runtime/time/waiting.ts';
import { CLUSTER_QUESTION } from '../../runtime/src/transport/cluster-question.ts';
import { issue } from '../../server/src/member/managed/authority.ts';
import { DAY_MS } from '../../server/src/member/managed/limits.ts';
import { MemberHome } from '../../server/src/member/managed/member-home.ts';
import type { Access } from '../harness/everything-on.ts';
import { CONSUL_KEYS } from '../harness/stores/consul.ts';
import { FILES } from '../harness/stores/files.ts';
import { KEYS } from '../harness/stores/keys.ts';
import { MESSAGES } from '../harness/stores/messages.ts';
import { ROWS } from '../harness/stores/rows.ts';
import type { Store, StoreClient } from '../harness/stores/store.ts';
import { successful, WebClient } from '../harness/stores/web-client.ts';
import { ZNODES } from '../harness/stores/znodes.ts';
import { MANAGED_PORTS, type Machine } from './machine.ts';

interface Outcome {
  /** A user, or `member`. */
  readonly owner: string;
  readonly what: string;
  /** Undefined: it was accepted. */
  readonly refusal: string | undefined;
}

const TRY_MS = 30_000;

export class OldDisk {
  private readonly home: MemberHome;
  private readonly logins: readonly Access[];
  /** The client of each try that was last accepted. It stays connected. */
  private readonly open = new Map<string, StoreClient>();

  /** @param logins those whose secrets the directory reveals */
  constructor(directory: string, logins: readonly Access[]) {
    this.home = MemberHome.open(directory)!;
    this.logins = logins;
  }

  async tryAt(machine: Machine): Promise<Outcome[]> {
    const outcomes: Outcome[] = [];
    const attempt = async (owner: string, what: string, work: Promise<unknown>): Promise<void> => {
      // Silence is not a refusal.
      const refusal = await withTimeout(
        work.then(() => undefined, String),
        TRY_MS,
        what,
      );
      outcomes.push({ owner, what: `${what} at ${machine.name}`, refusal });
    };
    await attempt('member', 'the peer port', this.greetPeer(machine));
    for (const access of this.logins) {
      const { user = 'root', password } = access;
      const certified = this.certified(user, access);
      for (const store of [KEYS, ZNODES, CONSUL_KEYS, MESSAGES, FILES, ROWS])
        await attempt(user, store.name, this.write(store, machine, access));
      for (const store of [KEYS, ZNODES, CONSUL_KEYS])
        await attempt(user, `${store.name} with a certificate`, this.write(store, machine, certified));
      const send = (port: number, ...request: Parameters<WebClient['send']>) => {
        const web = new WebClient(`${machine.host}:${port}`, access);
        return successful(web.send(...request)).finally(() => web.close());
      };
      const authorization = `Basic ${btoa(`${user}:${password}`)}`;
      await attempt(user, 'WebDAV', send(MANAGED_PORTS.webdav, 'PROPFIND /', { authorization, depth: '0' }));
      const signIn = JSON.stringify({ name: user, password });
      await attempt(
        user,
        'the dashboard',
        send(
          MANAGED_PORTS.dashboard,
          `POST /${API_PATH}signIn`,
          { 'content-type': 'application/json' },
          signIn,
        ),
      );
    }
    return outcomes;
  }

  /** Succeeds if a new connection or the one that is still open takes a write. */
  private async write(store: Store, { name, addresses }: Machine, access: Access): Promise<void> {
    const space = `old${access.user ?? 'root'}${access.tls?.cert ? 'certified' : ''}`;
    const key = `${name} ${store.name} ${space}`;
    const clients = [store.open(addresses, access, space)].concat(this.open.get(key) ?? []);
    const write = async (client: StoreClient): Promise<void> => {
      await client.prepare?.();
      await client.create(randomUUID(), 'value');
    };
    const outcomes = await Promise.allSettled(clients.map(write));
    if (outcomes[0]!.status === 'fulfilled') this.open.set(key, clients.shift()!);
    else this.open.delete(key);
    for (const client of clients) client.close();
    if (outcomes.every((outcome) => outcome.status === 'rejected')) throw outcomes[0]!.reason;
  }

  private certified(user: string, { tls }: Access): Access {
    const { directory, record, passphrases } = this.home;
    const cert = join(directory, `${user}.pem`);
    writeFileSync(
      cert,
      issue(record.setup.clients, passphrases, {
        commonName: user,
        lifetimeMs: DAY_MS,
        hosts: [],
        use: 'client',
      }),
    );
    return { directory, user, password: 'none', tls: { ca: tls!.ca, cert, key: cert } };
  }

  /** A member answers only after it has accepted the certificate. */
  private async greetPeer({ host }: Machine): Promise<void> {
    const cert = readFileSync(this.home.files.members.own);
    const socket = connect({ host, port: MANAGED_PORTS.peer, cert, key: cert, rejectUnauthorized: false });
    socket.write(CLUSTER_QUESTION);
    const closed = once(socket, 'close').then(() => Promise.reject(new Error('the member hung up')));
    await Promise.race([once(socket, 'data'), closed]).finally(() => socket.destroy());
  }
}
