/** A session's password is on every disk and cannot change, so a rotation of secrets ends the sessions from before it. */
import { MEMBER_CALLER } from '@synod/coordination';
import { treeModule } from '@synod/coordination/tree/tree-module.ts';
import type { Host } from '../../../host/host.ts';
import type { OldSecret, Revocation } from '../../../host/old-secrets.ts';
import { answered } from '../../../host/own-calls.ts';
import { read, submit } from '../../../host/service-calls.ts';
import { passwordMark } from './session-opening.ts';

export async function oldSessions({ service }: Host, { keyId, revokes }: Revocation): Promise<OldSecret[]> {
  const mark = passwordMark(keyId);
  const list = async () =>
    answered(
      await read(service, treeModule, true, (tree) =>
        [...tree.sessions()].filter(({ password }) => !password.startsWith(mark)),
      ),
    );
  let sessions = await list();
  // A session that has just moved to another connection is closed in the next round.
  for (; revokes === 'applications' && sessions.length > 0; sessions = await list())
    for (const { id: session, attachment } of sessions)
      answered(
        await submit(
          service,
          treeModule,
          { module: 'tree', kind: 'closeSession', session, attachment },
          MEMBER_CALLER,
        ),
      );
  return sessions.length === 0
    ? []
    : [{ owner: 'ZooKeeper sessions', state: 'inGrace', remedy: 'restart their clients' }];
}
