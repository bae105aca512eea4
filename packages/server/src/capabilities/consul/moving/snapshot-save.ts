/** GET /v1/snapshot: the keys and the external nodes as Consul's records, and Synod's own backup with them. */

import { pipeline } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { constants, createGzip } from 'node:zlib';
import { catalogueModule, type KeyRecord, NO_FLAGS, NO_LEASE } from '@synod/coordination';
import { batchesModule } from '@synod/coordination/batches/batches-module.ts';
import type { Catalogue } from '@synod/coordination/catalogue/catalogue.ts';
import { PageFailure, PageReader, pagesOfMember } from '@synod/coordination/recipes/range-reading.ts';
import type { StateBackup } from '@synod/coordination/service/service-api.ts';
import { NODE_ALIVE } from '@synod/coordination/sessions/node-checks.ts';
import { sessionsModule } from '@synod/coordination/sessions/sessions-module.ts';
import { PART_BYTES } from '../../../base/admission/limits.ts';
import { BackupWriter } from '../../../services/backup/backup-format.ts';
import type { ConsulAnswer } from '../calls/answer.ts';
import { type ConsulCall, promised, readModule } from '../calls/consul-call.ts';
import { JsonFields } from '../calls/json.ts';
import { RECORDS_A_STEP } from '../calls/limits.ts';
import { checkAnswer, type Json, nodeAnswer, nodeServiceAnswer } from '../catalogue/answers.ts';
import { durationOf } from '../catalogue/check-definition.ts';
import { DURATIONS } from '../catalogue/external-records.ts';
import type { KvNames } from '../kv/kv-names.ts';
import { RECORD_TYPE, type SnapshotRecord, snapshotArchive } from './snapshot-file.ts';

export async function saveSnapshot(call: ConsulCall, names: KvNames): Promise<ConsulAnswer> {
  const { service, member } = call;
  const catalogue = await call.read(catalogueModule, (state) => state);
  const sessions = await readModule(service, sessionsModule, false, (state) => state);
  // All begin in one turn, so that they are of one moment.
  const { index, deleting, reading } = await readModule(service, batchesModule, false, (batches) => ({
    index: Math.max(batches.keys.revision, ...Object.values(catalogue.indexes)),
    deleting: new Set([...sessions.list()].flatMap(({ id, atEnd }) => (atEnd === 'delete' ? id : []))),
    reading: Promise.all([
      namedRecords(call, names),
      call.work.steps(registrationsOf(catalogue, member.datacenter)),
    ]),
  }));
  const [keys, registrations] = await reading;
  function* records(): Generator<SnapshotRecord> {
    for (const fields of registrations) yield { type: RECORD_TYPE.registration, fields };
    // Restored without its lease or session, such a key would never end.
    for (const [name, record] of keys)
      if (record.lease === NO_LEASE && !(record.lock && deleting.has(record.lock.session)))
        yield { type: RECORD_TYPE.key, fields: keyFields(name, record) };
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

/** All keys that Consul's clients see, as they are now. Call it between two entries. */
export async function namedRecords(
  { service, work }: ConsulCall,
  names: KvNames,
): Promise<(readonly [string, KeyRecord])[]> {
  const pages = new PageReader(pagesOfMember(service), 0, PART_BYTES);
  const named: (readonly [string, KeyRecord])[] = [];
  try {
    for (const span of names.below(''))
      for (const { records } of pages.all(span)) {
        for (const record of records) {
          const name = names.nameOf(record.key);
          if (name !== undefined) named.push([name, record]);
        }
        await work.turn();
      }
  } catch (error) {
    throw error instanceof PageFailure ? work.refuse() : error;
  }
  return named;
}

export function hasAgent(catalogue: Pick<Catalogue, 'check'>, node: string): boolean {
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

function* registrationsOf(catalogue: Catalogue, datacenter: string): Generator<void, Json[], void> {
  const view = catalogue.view();
  const all: Json[] = [];
  try {
    for (const node of yield* view.nodes()) {
      const { name } = node.facts;
      if (hasAgent(view, name)) continue;
      const { Meta: NodeMeta, ...rest } = nodeAnswer(node, datacenter);
      const fields = { ...rest, NodeMeta };
      if (all.push(fields) % RECORDS_A_STEP === 0) yield;
      for (const service of yield* view.servicesOn(name))
        if (all.push({ ...fields, Service: nodeServiceAnswer(service) }) % RECORDS_A_STEP === 0) yield;
      for (const check of yield* view.checksOn(name)) {
        const answer = checkAnswer(check, view.service(name, check.facts.serviceId)?.facts);
        const Check = { ...answer, Definition: withNanoseconds(answer['Definition'] as Json) };
        if (all.push({ ...fields, Check }) % RECORDS_A_STEP === 0) yield;
      }
    }
    return all;
  } finally {
    view.close();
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
    await nextTurn(undefined, { signal: ended.signal });
    const piece = backup.next();
    if (piece === undefined) break;
    yield writer.add(piece);
  }
  if (backup.isClosed()) throw new Error('the member stops');
  yield writer.end();
}
