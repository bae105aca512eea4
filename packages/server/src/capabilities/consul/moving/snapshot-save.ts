/** GET /v1/snapshot: the keys and the external nodes as Consul's records, and Synod's own backup with them. */
import { pipeline } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { constants, createGzip } from 'node:zlib';
import { catalogueModule, type KeyRecord, NO_FLAGS, NO_LEASE } from '@synod/coordination';
import type { KeyReads } from '@synod/coordination/batches/batches.ts';
import { batchesModule } from '@synod/coordination/batches/batches-module.ts';
import type { Catalogue } from '@synod/coordination/catalogue/catalogue.ts';
import type { StateBackup } from '@synod/coordination/service/service-api.ts';
import { NODE_ALIVE } from '@synod/coordination/sessions/node-checks.ts';
import { sessionsModule } from '@synod/coordination/sessions/sessions-module.ts';
import { BackupWriter } from '../../../services/backup/backup-format.ts';
import type { ConsulAnswer } from '../calls/answer.ts';
import { type ConsulCall, promised, readModule } from '../calls/consul-call.ts';
import { JsonFields } from '../calls/json.ts';
import { checkAnswer, type Json, nodeAnswer, nodeServiceAnswer } from '../catalogue/answers.ts';
import { durationOf } from '../catalogue/check-definition.ts';
import { DURATIONS } from '../catalogue/external-records.ts';
import type { KvNames } from '../kv/kv-names.ts';
import { RECORD_TYPE, type SnapshotRecord, snapshotArchive } from './snapshot-file.ts';

export async function saveSnapshot(call: ConsulCall, names: KvNames): Promise<ConsulAnswer> {
  const { service, member } = call;
  const catalogue = await call.read(catalogueModule, (state) => state);
  const sessions = await readModule(service, sessionsModule, false, (state) => state);
  // Restored without its lease or session, such a key would never end.
  const lasts = ({ lease, lock }: KeyRecord): boolean =>
    lease === NO_LEASE && (lock && sessions.find(lock.session))?.atEnd !== 'delete';
  // In one turn, so that all are of one moment.
  const { index, keys, registrations } = await readModule(service, batchesModule, false, (batches) => ({
    index: Math.max(batches.keys.revision, ...Object.values(catalogue.indexes)),
    keys: namedRecords(batches.keys, names).filter(([, record]) => lasts(record)),
    registrations: [...registrationsOf(catalogue, member.datacenter)],
  }));
  function* records(): Generator<SnapshotRecord> {
    for (const fields of registrations) yield { type: RECORD_TYPE.registration, fields };
    for (const [name, record] of keys) yield { type: RECORD_TYPE.key, fields: keyFields(name, record) };
  }
  const backup = await promised<StateBackup>((completion) =>
    service.backup(completion, call.member.isNamespace),
  );
  const archive = snapshotArchive({ index, records: records(), backup: piecesOf(backup, call) });
  // The answer's stream gets the errors.
  const pieces = pipeline(archive, createGzip({ level: constants.Z_BEST_SPEED }), () => {});
  return {
    kind: 'stream',
    index,
    headers: { 'content-type': 'application/x-gzip' },
    pieces,
    close: () => backup.close(),
  };
}

/** All keys that Consul's clients see. */
export function namedRecords(keys: KeyReads, names: KvNames): (readonly [string, KeyRecord])[] {
  return names
    .below('')
    .flatMap((span) => [...keys.recordsOf(span)])
    .flatMap((record) => {
      const name = names.nameOf(record.key);
      return name === undefined ? [] : [[name, record] as const];
    });
}

export function hasAgent(catalogue: Catalogue, node: string): boolean {
  return catalogue.check(node, NODE_ALIVE) !== undefined;
}

function keyFields(Key: string, { value, lock, createRevision, modRevision }: KeyRecord): Json {
  return {
    Key,
    Value: value,
    Flags: BigInt(`0x${lock?.flags ?? NO_FLAGS}`),
    LockIndex: lock?.takenCount ?? 0,
    CreateIndex: createRevision,
    ModifyIndex: modRevision,
  };
}

function* registrationsOf(catalogue: Catalogue, datacenter: string): Generator<Json> {
  for (const node of catalogue.nodes()) {
    const { name } = node.facts;
    if (hasAgent(catalogue, name)) continue;
    const { Meta: NodeMeta, ...rest } = nodeAnswer(node, datacenter);
    const fields = { ...rest, NodeMeta };
    yield fields;
    for (const service of catalogue.servicesOn(name))
      yield { ...fields, Service: nodeServiceAnswer(service) };
    for (const check of catalogue.checksOn(name)) {
      const answer = checkAnswer(check, catalogue.service(name, check.facts.serviceId)?.facts);
      yield { ...fields, Check: { ...answer, Definition: withNanoseconds(answer['Definition'] as Json) } };
    }
  }
}

function withNanoseconds(definition: Json): Json {
  const fields = new JsonFields(definition);
  return {
    ...definition,
    ...Object.fromEntries(DURATIONS.map((name) => [name, Math.round(durationOf(fields, name) * 1e6)])),
  };
}

/** The file of `synod snapshot save`. */
async function* piecesOf(backup: StateBackup, { service, ended }: ConsulCall): AsyncGenerator<Uint8Array> {
  const writer = new BackupWriter();
  const { clusterId, memberId } = service;
  yield writer.begin({ index: backup.index, revision: backup.revision, clusterId, memberId });
  for (;;) {
    await nextTurn(undefined, { signal: ended });
    const piece = backup.next();
    if (piece === undefined) break;
    yield writer.add(piece);
  }
  if (backup.isClosed()) throw new Error('the member stops');
  yield writer.end();
}
