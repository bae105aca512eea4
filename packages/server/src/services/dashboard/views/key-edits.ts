/** Changes of keys. Each compares the revision that the visitor saw, so it never overwrites another client's change. */
import { type Command, type CommandResult, putCommand, type TransactionOperation } from '@synod/coordination';
import { keyspaceModule } from '@synod/coordination/keyspace/keyspace-module.ts';
import type { PageCall } from '../../../host/page-calls/page-call.ts';
import { PageRefusal, refusalFor, resultOf } from '../../../host/page-calls/page-refusal.ts';

/** The key keeps its lease, and the flags and the lock of Consul's clients. */
export async function putKey(call: PageCall, requestBytesMax: number): Promise<void> {
  const key = call.fields.key();
  const value = Buffer.from(call.fields.bytes('value'), 'latin1');
  const expectedRevision = call.fields.count('modRevision');
  if (key.length + value.length > requestBytesMax) throw refusalFor('requestTooLarge');
  const record = await call.read(keyspaceModule, (keyspace) => keyspace.recordOf(key));
  if (record?.lock === undefined || record.lease !== '')
    return submit(
      call,
      ifUnchanged(call, putCommand(key, value, { keepLease: expectedRevision > 0 })),
      'overwritten',
    );
  const put = { kind: 'put', key, value, flags: record.lock.flags, expectedRevision } as const;
  return submit(call, { module: 'batches', kind: 'run', operations: [put], knownDelays: 0 }, 'overwritten');
}

export function deleteKey(call: PageCall): Promise<void> {
  const span = { from: call.fields.key(), to: undefined };
  return submit(
    call,
    ifUnchanged(call, { module: 'keyspace', kind: 'deleteRange', span, previous: false }),
    'deleted',
  );
}

function ifUnchanged({ fields }: PageCall, operation: TransactionOperation): Command {
  const span = { from: fields.key(), to: undefined };
  return {
    module: 'keyspace',
    kind: 'transaction',
    compares: [{ span, target: 'modRevision', result: 'equal', number: fields.count('modRevision') }],
    success: [operation],
    failure: [],
  };
}

async function submit(
  { service, visitor, fields }: PageCall,
  command: Command,
  effect: 'overwritten' | 'deleted',
): Promise<void> {
  const result = await resultOf<CommandResult>((completion) =>
    service.submit(command, completion, visitor.caller),
  );
  if ('succeeded' in result && result.succeeded) return;
  const cause =
    fields.count('modRevision') === 0
      ? 'This key exists already.'
      : 'Another client changed this key meanwhile.';
  throw new PageRefusal(409, `${cause} Nothing was ${effect}.`);
}
