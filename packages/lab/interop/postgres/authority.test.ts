/** PostgreSQL's addresses and the calls of `synod postgres` answer every caller as docs/internals/spec/authority.md says. */

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { connect } from 'node:tls';
import { ARCHIVE_CALLS } from '../../../server/src/capabilities/postgres/backup/archive-service.ts';
import { installBundle } from '../../../server/src/capabilities/postgres/commands/install.ts';
import {
  OPERATOR_PARAMETER,
  OPERATOR_VERSION,
} from '../../../server/src/capabilities/postgres/proxy/operator-requests.ts';
import { OPENING, SqlFailure } from '../../../server/src/capabilities/postgres/wire/messages.ts';
import { passwordSecret } from '../../../server/src/capabilities/postgres/wire/scram.ts';
import { SqlConnection } from '../../../server/src/capabilities/postgres/wire/sql-connection.ts';
import {
  checkTable,
  namesInSource,
  type Surface,
  withoutRemark,
} from '../../../server/test/authority/authority-table.ts';
import { servedPaths } from '../../../server/test/authority/etcd-requests.ts';
import { GuardedMember, PASSWORD, SECRET } from '../../../server/test/authority/guarded-member.ts';
import type { Sender } from '../../../server/test/authority/secure-requests.ts';
import { eventually, POSTGRES_BIN, skip } from './cluster.ts';

const STATEMENTS: Readonly<Record<string, string>> = {
  select: 'table app',
  insert: "insert into app values ('new')",
  replication: 'IDENTIFY_SYSTEM',
};
const LOGINS: Readonly<Record<string, readonly [role: string, password: string]>> = {
  none: ['postgres', ''],
  wrong: ['postgres', 'wrong'],
  internal: ['synod_member', ''],
  root: ['postgres', PASSWORD],
};
const SET_UP = `
  create role expired superuser login password '${PASSWORD}' valid until '2001-01-01';
  ${['revoked', 'other', 'reader', 'owner'].map((role) => `create role ${role} login password '${PASSWORD}';`).join('')}
  drop role revoked;
  create table app as select '${SECRET}' as note;
  grant select on app to reader;
  grant all on app to owner`;

describe('authority', { skip }, async () => {
  if (POSTGRES_BIN === 'npm') await installBundle();
  const member = new GuardedMember([
    '--listen-postgres-urls=tls://127.0.0.1:0',
    '--listen-postgres-read-urls=tls://127.0.0.1:0',
    '--audit-log=audit',
    '--postgres-password-file=password',
    `--postgres-bin=${POSTGRES_BIN}`,
  ]);
  checkTable('PostgreSQL', member, postgresSurface);
  checkTable("PostgreSQL's archive", member, () => ({
    served: () => Object.keys(ARCHIVE_CALLS.actions).map((action) => `${ARCHIVE_CALLS.name} ${action}`),
    state: async () => '',
    send: (call, sender) =>
      member.ownCall(sender, call, { member: member.host.service.memberId, log: 'unknown' }),
  }));
  test("the audit log has the operator's requests and failed sign-ins", () => {
    const lines = member.audited.all
      .filter(({ protocol }) => protocol === 'postgres')
      .map(({ user = '-', address, action, outcome }) => `${user} ${address} ${action} ${outcome}`);
    for (const line of ['- 127.0.0.1 signIn denied', 'postgres 127.0.0.1 handOver ok'])
      assert.ok(lines.includes(line), lines.join());
  });
  test('T3: both addresses use a replaced certificate and authority at the next connection', async () => {
    const sender = { ...member.root, tls: member.rotate() };
    for (const call of ['select', 'select (read address)'])
      assert.ok((await ask(member, sender, call)).includes(SECRET));
  });
});

async function postgresSurface(member: GuardedMember): Promise<Surface> {
  await eventually('PostgreSQL serves', () => ask(member, member.root, 'select', 'select'));
  await ask(member, member.root, 'select', SET_UP);
  return {
    served: () => [
      ...Object.keys(STATEMENTS),
      ...namesInSource('capabilities/postgres/proxy/operator.ts', /request\.kind === '(\w+)'/g),
      ...servedPaths().filter((path) => path.startsWith('/postgres')),
    ],
    state: () => ask(member, member.root, 'select'),
    send: (call, sender) =>
      call.startsWith('/')
        ? sender.tls.http(member.port('clients'), `GET ${call}`)
        : ask(member, sender, call).then(
            (text) => ({ status: 'ok', text }),
            (error: Error) => ({
              status: error instanceof SqlFailure ? error.code : 'closed',
              text: error.message,
            }),
          ),
  };
}

async function ask(
  member: GuardedMember,
  { name, tls: { secureContext } }: Sender,
  call: string,
  sql = STATEMENTS[withoutRemark(call)],
): Promise<string> {
  const [user, password] = LOGINS[name] ?? [name, PASSWORD];
  const port = member.port(call.includes('read address') ? 'postgresRead' : 'postgres');
  const parameters = {
    user,
    database: 'postgres',
    ...(call === 'replication' && { replication: 'true' }),
    ...(sql === undefined && { [OPERATOR_PARAMETER]: OPERATOR_VERSION }),
  };
  const socket = connect({
    host: '127.0.0.1',
    port,
    secureContext,
    ALPNProtocols: ['postgresql'],
  }).setNoDelay();
  const connection = await SqlConnection.open(
    socket,
    { version: OPENING.version3, parameters },
    passwordSecret(password),
  );
  try {
    if (sql !== undefined) return JSON.stringify(await connection.query(sql));
    connection.sendJson({ kind: call, to: 'm1' });
    return (await connection.next()).body.toString();
  } finally {
    connection.close();
  }
}
