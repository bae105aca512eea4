/**
 * The catalogue's records, their rows in the backend, and the indexes that blocking reads compare. Changes are collected and then kept
 * or undone together. Knows no rules about what may change.
 */

import type { Backend, BackendReader, Row } from '../backend/backend.ts';
import type { Losses } from '../sessions/node-checks.ts';
import type { ChangeWaiters } from '../state/change-waiters.ts';
import { eachRow, type LoadSteps } from '../state/load-steps.ts';
import { TextMap, TextSet } from '../state/text-map.ts';
import { addressBytes } from '../tree/access-lists.ts';
import type { CatalogueCheck, CatalogueNode, CatalogueService } from './catalogue-records.ts';
import {
  CATALOGUE_TABLE,
  type CatalogueCounters,
  decodeCounters,
  decodeRecord,
  decodeServiceIndex,
  encodeCounters,
  encodeRecord,
  encodeServiceIndex,
  isSame,
  NO_COUNTERS,
  type RecordKind,
  ROW_KIND,
  readRowKey,
  rowKey,
  type ServiceIndex,
} from './catalogue-rows.ts';
import { onNode, plain, RecordTable, type Stored } from './record-table.ts';

interface FactsOf {
  readonly nodes: CatalogueNode;
  readonly services: CatalogueService;
  readonly checks: CatalogueCheck;
}

interface Touched {
  readonly kind: RecordKind;
  readonly key: string;
  readonly before: Stored<unknown> | undefined;
}

const NO_LOSSES: Losses = { nodes: [], checks: [] };

/** What waiters of one service wait for. */
export const serviceTopic = (name: string): string => `service ${plain(name)}`;

/** The group of the records with an address. All spellings of an IPv6 address have the same one. */
export function addressGroup(address: string): string {
  return `at ${address.includes(':') ? addressBytes(address.split('%', 1)[0]!) : address}`;
}

export class CatalogueStore {
  readonly nodes = new RecordTable<CatalogueNode>(({ id, member, address }) => [
    addressGroup(address),
    ...(id === '' ? [] : [`id ${plain(id)}`]),
    ...(member === '' ? [] : ['members', `member ${member}`]),
  ]);
  readonly services = new RecordTable<CatalogueService>(({ node, name, address }) => [
    ...(address === '' ? [] : [addressGroup(address)]),
    `node ${plain(node)}`,
    `name ${plain(name)}`,
  ]);
  readonly checks = new RecordTable<CatalogueCheck>(({ node, serviceId, status, run }) => [
    `node ${plain(node)}`,
    `of ${onNode(node, serviceId)}`,
    ...(status === 'passing' ? [] : [`status ${status}`]),
    ...(run === undefined ? [] : ['run']),
    ...(run !== undefined && (run.ttlMs > 0 || run.deregisterAfterMs > 0) ? ['timed'] : []),
  ]);
  /** Durable. Written at the end of a command only. */
  counters: CatalogueCounters = NO_COUNTERS;
  /** Called when a change of a check is kept. */
  checkChanged: (key: string) => void = () => {};
  private readonly backend: Backend;
  private readonly waiters: ChangeWaiters;
  /** By name as `plain` gives it; only services with instances. */
  private serviceIndexes = new TextMap<string, ServiceIndex>();
  /** By kind and key: what the current command has changed so far. */
  private readonly touched = new TextMap<string, Touched>();
  private rows = 0;

  constructor(backend: Backend, waiters: ChangeWaiters) {
    this.backend = backend;
    this.waiters = waiters;
  }

  /** Lets go of all records. Only a load may follow. */
  clear(): void {
    const empty = new CatalogueStore(this.backend, this.waiters);
    empty.counters = this.counters;
    this.replaceBy(empty);
  }

  /** @throws MalformedBytes when a row is not what this version wrote */
  *prepareLoad(rows: BackendReader): LoadSteps<() => void> {
    const next = new CatalogueStore(this.backend, this.waiters);
    yield* eachRow(rows, CATALOGUE_TABLE, (row) => next.loadRow(row));
    return () => this.replaceBy(next);
  }

  private replaceBy(other: CatalogueStore): void {
    this.nodes.replaceBy(other.nodes);
    this.services.replaceBy(other.services);
    this.checks.replaceBy(other.checks);
    this.serviceIndexes = other.serviceIndexes;
    this.counters = other.counters;
    this.rows = other.counters.rows;
  }

  private loadRow({ key, value }: Row): void {
    const { kind, row } = readRowKey(key);
    if (kind === ROW_KIND.counters) this.counters = decodeCounters(value);
    else if (kind === ROW_KIND.serviceIndexes) {
      const entry = decodeServiceIndex(row, value);
      this.serviceIndexes.set(entry.name, entry);
    } else this.loadRecord((['nodes', 'services', 'checks'] as const)[kind - 1]!, row, value);
  }

  private loadRecord(kind: RecordKind, row: number, value: Uint8Array): void {
    const record = decodeRecord(kind, row, value);
    this.tableOf(kind).set(keyOf(kind, record.facts), record);
  }

  /** The index of reads of one service. Without instances it is that of the last service that lost its last one. */
  serviceIndex(name: string): number {
    return this.serviceIndexes.get(plain(name))?.index ?? this.counters.lostService;
  }

  serviceNames(): string[] {
    return [...this.serviceIndexes.keys()];
  }

  /** Creates or replaces a record. Does nothing if it has these facts already. */
  set<Kind extends RecordKind>(kind: Kind, facts: FactsOf[Kind]): void {
    const key = keyOf(kind, facts);
    const before = this.tableOf(kind).get(key);
    if (before !== undefined && isSame(kind, before.facts, facts)) return;
    const modifyIndex = this.counters.index + 1;
    this.touch(kind, key, {
      facts,
      createIndex: before?.createIndex ?? modifyIndex,
      modifyIndex,
      row: before?.row ?? ++this.rows,
    });
  }

  remove(kind: RecordKind, key: string): void {
    if (this.tableOf(kind).get(key) !== undefined) this.touch(kind, key, undefined);
  }

  private touch(kind: RecordKind, key: string, after: Stored<unknown> | undefined): void {
    const table = this.tableOf(kind);
    const name = `${kind} ${key}`;
    if (!this.touched.has(name)) this.touched.set(name, { kind, key, before: table.get(key) });
    table.set(key, after);
  }

  /** Takes back all changes since the last `keep`. */
  undo(): void {
    for (const { kind, key, before } of this.touched.values()) this.tableOf(kind).set(key, before);
    this.touched.clear();
    this.rows = this.counters.rows;
  }

  /** Keeps all changes since the last `keep`: writes their rows, raises the indexes, and wakes who waits for them. */
  keep(facts: Partial<Pick<CatalogueCounters, 'index' | 'epoch' | 'assignment' | 'silent'>> = {}): Losses {
    const changed = [...this.touched.values()];
    this.touched.clear();
    if (changed.length === 0 && Object.keys(facts).length === 0) return NO_LOSSES;
    const index = changed.length === 0 ? (facts.index ?? this.counters.index) : this.counters.index + 1;
    const kinds = new Set(changed.map(({ kind }) => kind));
    const services = this.servicesOf(changed);
    for (const one of changed) this.writeRow(one);
    let lostService = this.counters.lostService;
    for (const name of services) if (!this.indexService(name, index)) lostService = index;
    const at = (kind: RecordKind): number => (kinds.has(kind) ? index : this.counters[kind]);
    this.counters = {
      ...this.counters,
      ...facts,
      index,
      rows: this.rows,
      nodes: at('nodes'),
      services: at('services'),
      checks: at('checks'),
      lostService,
    };
    this.backend.put(CATALOGUE_TABLE, rowKey('counters', 0), encodeCounters(this.counters));
    for (const { kind, key } of changed) if (kind === 'checks') this.checkChanged(key);
    for (const kind of kinds) this.waiters.changed(kind);
    for (const name of services) this.waiters.changed(serviceTopic(name));
    return this.lossesIn(changed);
  }

  private lossesIn(changed: readonly Touched[]): Losses {
    const nodes: string[] = [];
    const checks: CatalogueCheck[] = [];
    for (const { kind, key, before } of changed) {
      if (kind === 'nodes' && this.nodes.get(key) === undefined && before !== undefined)
        nodes.push((before.facts as CatalogueNode).name);
      if (kind !== 'checks') continue;
      const [was, is] = [before?.facts as CatalogueCheck | undefined, this.checks.get(key)?.facts];
      const isWorse = is === undefined || (is.status === 'critical' && was?.status !== 'critical');
      if (was !== undefined && isWorse) checks.push(was);
    }
    return { nodes, checks };
  }

  private writeRow({ kind, key, before }: Touched): void {
    const after = this.tableOf(kind).get(key);
    if (before !== undefined && before.row !== after?.row)
      this.backend.remove(CATALOGUE_TABLE, rowKey(kind, before.row));
    if (after !== undefined)
      this.backend.put(CATALOGUE_TABLE, rowKey(kind, after.row), encodeRecord(kind, after));
  }

  /** The services whose readers see the changes: a node and its checks count for every service on it. */
  private servicesOf(changed: readonly Touched[]): TextSet<string> {
    const names = new TextSet<string>();
    const addAllOn = (node: string): void => {
      for (const key of this.services.keysInGroup(`node ${plain(node)}`))
        names.add(plain(this.services.get(key)!.facts.name));
    };
    for (const { kind, key, before } of changed)
      for (const facts of [before?.facts, this.tableOf(kind).get(key)?.facts]) {
        if (facts === undefined) continue;
        if (kind === 'services') names.add(plain((facts as CatalogueService).name));
        else if (kind === 'nodes') addAllOn((facts as CatalogueNode).name);
        else {
          const { node, serviceId } = facts as CatalogueCheck;
          const service = this.services.get(onNode(node, serviceId));
          if (serviceId === '') addAllOn(node);
          else if (service !== undefined) names.add(plain(service.facts.name));
        }
      }
    return names;
  }

  /** @returns whether the service has an instance */
  private indexService(name: string, index: number): boolean {
    const before = this.serviceIndexes.get(name);
    if (this.services.hasGroup(`name ${name}`)) {
      const entry = { name, index, row: before?.row ?? ++this.rows };
      this.serviceIndexes.set(name, entry);
      this.backend.put(CATALOGUE_TABLE, rowKey('serviceIndexes', entry.row), encodeServiceIndex(entry));
      return true;
    }
    if (before !== undefined) {
      this.serviceIndexes.delete(name);
      this.backend.remove(CATALOGUE_TABLE, rowKey('serviceIndexes', before.row));
    }
    return false;
  }

  private tableOf(kind: RecordKind): RecordTable<unknown> {
    return this[kind] as unknown as RecordTable<unknown>;
  }
}

function keyOf(kind: RecordKind, facts: unknown): string {
  if (kind === 'nodes') return plain((facts as CatalogueNode).name);
  const { node, id } = facts as CatalogueService | CatalogueCheck;
  return onNode(node, id);
}
