/**
 * Copies the instances that the SDK registers as keys into the catalogue, and removes the copies of keys that are gone. Every member
 * that serves Consul's clients does it, with steps that are harmless to repeat. The leader acts at once, and the others look later.
 */
import { isDeepStrictEqual } from 'node:util';
import { unescapedName } from '@synod/client/key-names.ts';
import { prefixEnd } from '@synod/client/key-range.ts';
import { isCopyOfKey, readServiceRecord, SDK_NODES, SERVICE_KEYS } from '@synod/client/service-records.ts';
import {
  byBytes,
  type Caller,
  type Catalogue,
  type CatalogueService,
  type CatalogueStep,
  catalogueModule,
  type KeyRecord,
  MEMBER_CALLER,
  type Pairs,
} from '@synod/coordination';
import { authModule } from '@synod/coordination/auth/auth-module.ts';
import { keyspaceModule } from '@synod/coordination/keyspace/keyspace-module.ts';
import type { WatchStream } from '@synod/coordination/service/service-api.ts';
import { plain } from '@synod/coordination/state/plain-name.ts';
import { key, NO_LEASE } from '@synod/coordination/state/values.ts';
import type { Host } from '../../../host/host.ts';
import { isServiceFailure, read, submit } from '../../../host/service-calls.ts';
import { SERVER_SERVICE } from './agent-node.ts';

const KEYS = { from: key(SERVICE_KEYS), to: key(prefixEnd(SERVICE_KEYS)) };
/** After a change of keys. Changes within this time share one look. */
const LEADER_DELAY_MS = 20;
/** How soon another member looks, and how soon any member notices new rights, a changed catalogue or a failure. */
const LOOK_EVERY_MS = 500;
/** Keeps a command far below the limit of an entry. */
const INSTANCES_A_COMMAND = 20;
/** Consul's limits for the metadata of a service. */
const META = { pairsMax: 64, name: /^(?!consul-)[\w-]{1,128}$/, valueMax: 512 } as const;
const NAME_LENGTH_MAX = 255;
const HOST_AND_PORT = /^(?:[a-z][\w+.-]*:\/\/)?(?:\[([\da-f:.]+)\]|([\w.-]+))(?::(\d{1,5}))?(?:\/.*)?$/i;

interface Wanted {
  readonly record: KeyRecord;
  readonly service: CatalogueService;
}

export class SdkInstances {
  private readonly host: Host;
  private stream: WatchStream | undefined;
  private ticker: NodeJS.Timeout | undefined;
  private soon: NodeJS.Timeout | undefined;
  private isLooking = false;
  private keyChanges = 0;
  /** What the last look that found nothing to do depended on. */
  private settled = '';
  private catalogue: Catalogue | undefined;
  /** The services whose refusal is in the log. */
  private refused = new Set<string>();

  constructor(host: Host) {
    this.host = host;
  }

  start(): void {
    this.ticker = setInterval(() => this.look(), LOOK_EVERY_MS).unref();
    void this.look();
  }

  stop(): void {
    clearInterval(this.ticker);
    clearTimeout(this.soon);
    this.ticker = undefined;
    this.unwatch();
  }

  private watch(): void {
    const { service } = this.host;
    const events = (): void => {
      this.keyChanges++;
      if (this.soon !== undefined || service.status().leader !== service.memberId) return;
      this.soon = setTimeout(() => {
        this.soon = undefined;
        void this.look();
      }, LEADER_DELAY_MS);
    };
    this.stream = service.openWatchStream({
      events,
      compacted: () => this.unwatch(),
      progress: () => undefined,
    });
    const spec = { id: undefined, span: KEYS, startRevision: 0, puts: true, deletes: true, previous: false };
    if (this.stream.create(spec, MEMBER_CALLER).kind !== 'created') this.unwatch();
  }

  private unwatch(): void {
    this.stream?.close();
    this.stream = undefined;
    this.keyChanges++;
  }

  private async look(): Promise<void> {
    const { service } = this.host;
    if (this.isLooking || this.ticker === undefined || !service.hasLeader) return;
    if (this.stream === undefined) this.watch();
    const state = [
      this.keyChanges,
      service.authEnabled,
      service.authRevision,
      this.catalogue?.indexes.services,
    ].join();
    if (state === this.settled) return;
    this.isLooking = true;
    try {
      const changes = await this.changes();
      if (changes?.length === 0) this.settled = state;
      while (changes !== undefined && changes.length > 0 && this.ticker !== undefined) {
        const steps = changes.splice(0, INSTANCES_A_COMMAND).flat();
        const command = { module: 'catalogue', kind: 'change', steps } as const;
        if ((await submit(service, catalogueModule, command, MEMBER_CALLER)).kind !== 'catalogueChanged')
          break;
      }
    } finally {
      this.isLooking = false;
    }
  }

  /** The steps for each instance that differs, removals first: they need no space. Undefined if the state cannot be read now. */
  private async changes(): Promise<CatalogueStep[][] | undefined> {
    const { service } = this.host;
    const wanted = await read(service, keyspaceModule, true, (keys) =>
      [...keys.recordsOf(KEYS)].flatMap(wantedFor),
    );
    const users = await read(service, authModule, false, (auth) => (auth.isEnabled ? auth.userNames() : []));
    if (isServiceFailure(wanted) || isServiceFailure(users)) return undefined;
    const changes = await read(service, catalogueModule, false, (catalogue) => {
      this.catalogue = catalogue;
      return differences(catalogue, this.permitted(catalogue, wanted, users));
    });
    return isServiceFailure(changes) ? undefined : changes;
  }

  /** A key does not say who wrote it. So it is copied only if everybody who may write it may also register its service. */
  private permitted(
    { rights }: Catalogue,
    wanted: readonly Wanted[],
    users: readonly string[],
  ): CatalogueService[] {
    const { authRevision } = this.host.service;
    const callers = users.map((name) => ({ kind: 'user', name, authRevision }) satisfies Caller);
    const refused = new Set<string>();
    const permitted = wanted.filter(({ record, service: { name } }) => {
      const lacking = callers.find(
        (caller) =>
          rights.refusalOfKeys(caller, [record.key], 'write') === undefined &&
          rights.refusalOfNames(caller, [{ kind: 'service', name }], 'write') !== undefined,
      );
      if (lacking === undefined) return true;
      if (!this.refused.has(name) && !refused.has(name))
        this.host.log.warn(
          "Consul's clients do not see a service of the SDK, because a user may write its keys and may not register it; grant the right, or take the keys from that user",
          { service: name, user: lacking.name, right: `write //service/${plain(name)}` },
        );
      refused.add(name);
      return false;
    });
    this.refused = refused;
    return permitted.map(({ service }) => service);
  }
}

function differences(catalogue: Catalogue, services: readonly CatalogueService[]): CatalogueStep[][] {
  const placeOf = ({ node, id }: CatalogueService): string => plain(`${node} ${id}`);
  const wanted = new Map(services.map((service) => [placeOf(service), service]));
  const removals = catalogue
    .services()
    .filter(({ facts }) => isCopyOfKey(facts) && !wanted.has(placeOf(facts)))
    .map(({ facts: { node, id } }): CatalogueStep[] => [
      { kind: 'removeService', node, id },
      { kind: 'releaseNode', node },
    ]);
  const additions = [...wanted.values()]
    .filter((service) => !isDeepStrictEqual(catalogue.service(service.node, service.id)?.facts, service))
    .map((service): CatalogueStep[] => [
      {
        kind: 'setNode',
        node: {
          name: service.node,
          id: '',
          address: service.address,
          taggedAddresses: undefined,
          meta: undefined,
          member: '',
        },
      },
      { kind: 'setService', service },
    ]);
  return [...removals, ...additions];
}

/** Empty if the key is no instance, or if its address has no host. A key without a lease says nothing about health. */
function wantedFor(record: KeyRecord): Wanted[] {
  if (record.lease === NO_LEASE) return [];
  const [, part = '', ...rest] = Buffer.from(record.key, 'latin1').toString().split('/');
  const instance = readServiceRecord(Buffer.from(record.value).toString());
  const name = unescapedName(part);
  if (instance === undefined || rest.length === 0 || name === '' || plain(name) === SERVER_SERVICE) return [];
  if (Math.max(name.length, instance.address.length) > NAME_LENGTH_MAX) return [];
  const [, ipv6, other, port = '0'] = HOST_AND_PORT.exec(instance.address) ?? [];
  const address = (ipv6 ?? other)?.toLowerCase();
  if (address === undefined || Number(port) > 65_535) return [];
  const service: CatalogueService = {
    node: SDK_NODES + address.replace(/[.:]/g, '-'),
    id: `${name}-${address}-${port}`,
    name,
    kind: '',
    tags: [],
    address,
    port: Number(port),
    socketPath: '',
    taggedAddresses: [],
    meta: pairsOf(instance.metadata),
    passingWeight: 1,
    warningWeight: 1,
    enableTagOverride: false,
    details: '',
  };
  return [{ record, service }];
}

/** The texts, numbers and booleans of an object, as far as Consul allows them. */
function pairsOf(metadata: unknown): Pairs {
  if (typeof metadata !== 'object' || metadata === null || Array.isArray(metadata)) return [];
  return Object.entries(metadata)
    .filter(([name, value]) => META.name.test(name) && typeof value !== 'object')
    .map(([name, value]) => ({ name, value: wellFormed(String(value)) }))
    .filter(({ value }) => value.length <= META.valueMax)
    .sort((one, other) => byBytes(one.name, other.name))
    .slice(0, META.pairsMax);
}

/** As the text comes back from the log. Otherwise a copy with half a surrogate pair would differ for ever. */
function wellFormed(text: string): string {
  return Buffer.from(text).toString();
}
