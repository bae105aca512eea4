/** Synod's own endpoints for `synod import-consul`. */
import { type Key, key, NO_FLAGS } from '@synod/coordination';
import { batchesModule } from '@synod/coordination/batches/batches-module.ts';
import {
  type ImportCommand,
  type ImportResult,
  importsModule,
} from '@synod/coordination/imports/imports-module.ts';
import {
  changeOf,
  type DatedImport,
  isKeysRequest,
  KEYS_REQUEST_RULE,
  type KeysAnswer,
  type KeysToTake,
  takeKeys,
} from '../../../services/imports/take-keys.ts';
import { type ConsulAnswer, json } from '../calls/answer.ts';
import { type ConsulCall, readModule } from '../calls/consul-call.ts';
import { badRequest, ConsulError } from '../calls/consul-error.ts';
import { refusalError } from '../calls/refusal-error.ts';
import type { ConsulRoute } from '../calls/route.ts';
import { revisionOf } from '../calls/unsigned.ts';
import type { KvNames } from '../kv/kv-names.ts';

/** Holds a full request of small keys. */
const REQUEST_BYTES = 2 * 1024 * 1024;

export function importRoutes(names: KvNames, valueBytesMax: number): readonly ConsulRoute[] {
  const bodyBytesMax = REQUEST_BYTES + 2 * valueBytesMax;
  const common = {
    access: 'root',
    bodyBytesMax,
    bodyTooLarge: () => 'a value is too large: raise --consul-kv-max-value-size on all members',
  } as const;
  const path = '/v1/import/catalogue/:source';
  return [
    {
      ...common,
      method: 'PUT',
      path: '/v1/import/keys',
      handler: (call) => importKeys(call, names, valueBytesMax),
    },
    { ...common, method: 'GET', path, handler: readNote },
    { ...common, method: 'PUT', path, handler: writeNote },
  ];
}

/** Resolves to the keys that were left. */
export function takeKeysFor(call: ConsulCall, keys: KeysToTake): Promise<Key[]> {
  return takeKeys(keys, call.service.revision, (command) => submitImport(call, command));
}

/** So that a client that waits at an index of the source hears of the next change. */
export async function raiseCatalogue(call: ConsulCall, index: number): Promise<void> {
  await submitImport(call, { module: 'imports', kind: 'raiseCatalogue', index });
}

async function submitImport(call: ConsulCall, command: ImportCommand): Promise<ImportResult> {
  const result = await call.submit(importsModule, command);
  if (result.kind === 'failure') throw refusalError(result.reason.code);
  return result;
}

async function importKeys(call: ConsulCall, names: KvNames, valueBytesMax: number): Promise<ConsulAnswer> {
  const request = call.json();
  if (!isKeysRequest(request)) throw badRequest(KEYS_REQUEST_RULE);
  const changes: DatedImport[] = [];
  const refused: { name: string; why: string }[] = [];
  for (const one of request.keys)
    try {
      // Clients of etcd may have written a name that Consul lists but does not take.
      const change = changeOf(
        request,
        one,
        'value' in one ? names.keyOf(one.name) : names.fullKeyOf(one.name),
      );
      if ((change.record?.value.length ?? 0) > valueBytesMax)
        throw badRequest(`the value has more than ${valueBytesMax} bytes: raise --consul-kv-max-value-size`);
      changes.push(change);
    } catch (error) {
      if (!(error instanceof ConsulError)) throw error;
      refused.push({ name: one.name, why: error.message });
    }
  const left = await takeKeysFor(call, { ...request, changes });
  return json({ left: left.map((one) => names.nameOf(one) ?? ''), refused } satisfies KeysAnswer);
}

function noteKey({ parameters }: ConsulCall): Key {
  return key(`//consul/import/${encodeURIComponent(parameters['source']!)}`);
}

async function readNote(call: ConsulCall): Promise<ConsulAnswer> {
  const note = await readModule(call.service, batchesModule, true, ({ keys }) =>
    Buffer.from(keys.recordOf(noteKey(call))?.value ?? []).toString(),
  );
  return json({ prints: note.match(/\S+/g) ?? [] });
}

async function writeNote(call: ConsulCall): Promise<ConsulAnswer> {
  const fields = call.fields();
  const value = Buffer.from((fields.texts('prints') ?? []).join(' '));
  const at = { key: noteKey(call), expectedRevision: undefined };
  const operation =
    value.length === 0
      ? ({ kind: 'delete', ...at } as const)
      : ({ kind: 'put', ...at, value, flags: NO_FLAGS } as const);
  await raiseCatalogue(call, revisionOf(fields.unsigned('index')));
  const result = await call.submit(batchesModule, {
    module: 'batches',
    kind: 'run',
    operations: [operation],
    knownDelays: 0,
  });
  if (result.kind === 'failure') throw refusalError(result.reason.code);
  return json(true);
}
