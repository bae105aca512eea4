/** `synod postgres reset-password`: whoever may read the primary's data directory may also use its server's socket. */

import { randomBytes } from 'node:crypto';
import { connect } from 'node:net';
import { join } from 'node:path';
import { STALL_MS } from '@synod/coordination/postgres/limits.ts';
import { withTimeout } from '@synod/runtime/time/waiting.ts';
import { newestHome } from '../log/database-group.ts';
import { SOCKET } from '../server/server-directory.ts';
import { MEMBER_SESSION } from '../server/server-process.ts';
import { OPENING } from '../wire/messages.ts';
import { SqlConnection } from '../wire/sql-connection.ts';

export async function resetPassword({ dataDir }: { readonly dataDir: string }): Promise<void> {
  const connection = await connectIn(dataDir).catch(({ message }: Error) => {
    throw new Error(
      `no PostgreSQL answers in ${dataDir} (${message}). Start the member, and run this as its user or as root`,
    );
  });
  try {
    if ((await connection.value('select pg_is_in_recovery()')) === 't')
      throw new Error('this member is a standby. Run the command at the others: one of them is the primary');
    const password = randomBytes(16).toString('hex');
    // This session does not pass the gate, so its commit must wait for a quorum itself.
    await connection.query('set synchronous_commit = on');
    const change = connection.query(
      `alter role postgres login password '${password}' valid until 'infinity'`,
    );
    await withTimeout(change, STALL_MS, 'the commit').catch(({ message }: Error) => {
      throw new Error(
        `the new password is not confirmed (${message}). See "synod health", and run this again`,
      );
    });
    console.log(password);
  } finally {
    connection.close();
  }
}

async function connectIn(dataDir: string): Promise<SqlConnection> {
  // The whole path may be too long for a socket.
  process.chdir(join(newestHome(dataDir), 'server', 'run'));
  return await SqlConnection.open(connect(SOCKET), { version: OPENING.version3, parameters: MEMBER_SESSION });
}
