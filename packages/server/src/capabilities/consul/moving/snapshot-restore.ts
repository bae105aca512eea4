/**
 * PUT /v1/snapshot: makes Consul's keys and the external nodes of a running cluster those of a snapshot. The whole file is checked
 * first. The changes are many entries of the log, so a restore that fails half-way must be repeated.
 */
import {
  type CatalogueStep,
  catalogueModule,
  type Key,
  type KeyRecord,
  NO_FLAGS,
  NO_LEASE,
  NO_SESSION,
  plain,
} from '@synod/coordination';
import { batchesModule } from '@synod/coordination/batches/batches-module.ts';
import type { Catalogue } from '@synod/coordination/catalogue/catalogue.ts';
import type { ImportedRecord } from '@synod/coordination/imports/imports-module.ts';
import { IMPORTED_NUMBER_MAX } from '@synod/coordination/limits.ts';
import { NODE_ALIVE } from '@synod/coordination/sessions/node-checks.ts';
import type { MemberConfig } from '../../../host/member-config.ts';
import { type ReadSteps, readInSteps } from '../../../host/read-in-steps.ts';
import type { DatedImport } from '../../../services/imports/take-keys.ts';
import { type ConsulAnswer, empty } from '../calls/answer.ts';
import { type ConsulCall, readModule } from '../calls/consul-call.ts';
import { ConsulError } from '../calls/consul-error.ts';
import type { JsonFields } from '../calls/json.ts';
import { flagsOf } from '../calls/unsigned.ts';
import { changeCatalogue } from '../catalogue/changes.ts';
import { externalCheck, externalNode, externalService } from '../catalogue/external-records.ts';
import type { KvNames } from '../kv/kv-names.ts';
import { raiseCatalogue, takeKeysFor } from './import-endpoints.ts';
import { RECORD_TYPE, readSnapshot } from './snapshot-file.ts';
import { hasAgent, namedRecords } from './snapshot-save.ts';

type RestoreLimits = Pick<MemberConfig, 'requestBytesMax' | 'storeBytesMax'>;

/** By the plain name of a node: the steps that register it, its services and its checks. */
type Registrations = Map<string, CatalogueStep[]>;

/** Stands for snapshots among the sources of imports. */
const SOURCE = 0;
const STEPS_AN_ENTRY = 32;

export class SnapshotRestore {
  private readonly names: KvNames;
  private readonly limits: RestoreLimits;
  /** A snapshot is held in memory, so only one is taken at a time. */
  private isBusy = false;

  constructor(names: KvNames, limits: RestoreLimits) {
    this.names = names;
    this.limits = limits;
  }

  async run(call: ConsulCall): Promise<ConsulAnswer> {
    if (this.isBusy) throw new ConsulError(429, 'this member restores another snapshot: try again later');
    this.isBusy = true;
    try {
      const keys = new Map<Key, DatedImport>();
      const nodes: Registrations = new Map();
      /** Sessions whose keys end with them. They stand before the keys. */
      const deleting = new Set<string | undefined>();
      const lastIndex = await readSnapshot(call.bodyStream, this.limits.storeBytesMax, ({ type, fields }) => {
        if (type === RECORD_TYPE.registration) return addRegistration(nodes, fields);
        if (type === RECORD_TYPE.session) {
          if (fields.text('Behavior') === 'delete') deleting.add(fields.text('ID'));
        } else if (!deleting.has(fields.text('Session'))) {
          const change = this.changeOf(fields);
          keys.set(change.key, change);
        }
      });
      const index = countOf(lastIndex);
      await this.restoreKeys(call, keys, index);
      await raiseCatalogue(call, index);
      await call.awaitTurn(true);
      const steps = await readInSteps<Catalogue, CatalogueStep[]>(
        call.work,
        (look) => readModule(call.service, catalogueModule, false, look),
        (catalogue) => stepsTo(nodes, catalogue),
      );
      while (steps.length > 0) await changeCatalogue(call, steps.splice(0, STEPS_AN_ENTRY));
      call.member.log.info('restored a snapshot for a client of Consul', { index });
      return empty();
    } finally {
      this.isBusy = false;
    }
  }

  private changeOf(fields: JsonFields): DatedImport {
    const name = fields.text('Key') ?? '';
    const given = fields.get('Value');
    const value = given instanceof Uint8Array ? given : new Uint8Array(0);
    if (value.length > this.limits.requestBytesMax)
      throw new ConsulError(
        413,
        `the value of ${JSON.stringify(name)} is too large: raise --max-request-bytes to ${value.length}`,
      );
    const [takenCount, createRevision, modRevision] = ['LockIndex', 'CreateIndex', 'ModifyIndex'].map(
      (field) => countOf(fields.unsigned(field)),
    ) as [number, number, number];
    if (createRevision < 1 || createRevision > modRevision)
      throw new RangeError(`${JSON.stringify(name)} has impossible indexes`);
    const record = {
      value,
      flags: flagsOf(fields.unsigned('Flags')),
      takenCount,
      createRevision,
      version: undefined,
    };
    return { key: this.names.keyOf(name), record, modRevision, changesOthers: true };
  }

  private async restoreKeys(call: ConsulCall, keys: Map<Key, DatedImport>, revision: number): Promise<void> {
    const present = await readModule(call.service, batchesModule, true, () => namedRecords(call, this.names));
    for (const [, record] of present) {
      const { key } = record;
      const wanted = keys.get(key)?.record;
      // Its holder relies on it, and is not told of a restore.
      if (record.lease !== NO_LEASE || (record.lock?.session ?? NO_SESSION) !== NO_SESSION) keys.delete(key);
      else if (wanted === undefined)
        keys.set(key, { key, record: undefined, modRevision: revision, changesOthers: true });
      else if (isSame(record, wanted)) keys.delete(key);
    }
    await takeKeysFor(call, { source: SOURCE, revision, changes: [...keys.values()] });
  }
}

function countOf(number: bigint): number {
  if (number > IMPORTED_NUMBER_MAX)
    throw new ConsulError(400, `the index ${number} is above ${IMPORTED_NUMBER_MAX}`);
  return Number(number);
}

function isSame({ value, lock, createRevision }: KeyRecord, wanted: ImportedRecord): boolean {
  return (
    createRevision === wanted.createRevision &&
    (lock?.flags ?? NO_FLAGS) === wanted.flags &&
    (lock?.takenCount ?? 0) === wanted.takenCount &&
    Buffer.compare(value, wanted.value) === 0
  );
}

/** Each record has its node, and at most one service or check. Those of peers belong to another cluster. */
function addRegistration(nodes: Registrations, fields: JsonFields): void {
  if (fields.text('PeerName')) return;
  const node = externalNode(fields, 'NodeMeta');
  const steps = nodes.get(plain(node.name)) ?? [{ kind: 'setNode', node }];
  nodes.set(plain(node.name), steps);
  const [service, check] = [fields.object('Service'), fields.object('Check')];
  if (service !== undefined) steps.push({ kind: 'setService', service: externalService(service, node.name) });
  if (check !== undefined) steps.push({ kind: 'setCheck', check: externalCheck(check, node.name) });
}

/** Nodes with an agent stay as they are. In Consul, the agents make them so again after a restore. */
export function* stepsTo(nodes: Registrations, catalogue: Catalogue): ReadSteps<CatalogueStep[]> {
  const view = catalogue.view();
  const removals: CatalogueStep[] = [];
  const additions: CatalogueStep[] = [];
  try {
    for (const { facts } of yield* view.nodes()) {
      yield;
      const node = facts.name;
      if (hasAgent(view, node)) continue;
      const steps = nodes.get(plain(node));
      if (steps === undefined || steps.some(isOfAgent)) {
        removals.push({ kind: 'removeNode', node });
        continue;
      }
      const checks = new Set(steps.map((step) => step.kind === 'setCheck' && step.check.id));
      for (const { facts } of yield* view.checksOn(node)) {
        yield;
        if (!checks.has(facts.id)) removals.push({ kind: 'removeCheck', node, id: facts.id });
      }
      const services = new Set(steps.map((step) => step.kind === 'setService' && step.service.id));
      for (const { facts } of yield* view.servicesOn(node)) {
        yield;
        if (!services.has(facts.id)) removals.push({ kind: 'removeService', node, id: facts.id });
      }
    }
    for (const [node, steps] of nodes) {
      yield;
      if (!steps.some(isOfAgent) && !hasAgent(view, node)) for (const step of steps) additions.push(step);
    }
    return removals.concat(additions);
  } finally {
    view.close();
  }
}

function isOfAgent(step: CatalogueStep): boolean {
  return step.kind === 'setCheck' && step.check.id === NODE_ALIVE;
}
