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
import type { AuthState } from '@synod/coordination/auth/auth-state.ts';
import type { CatalogueView } from '@synod/coordination/catalogue/catalogue-view.ts';
import { PageFailure, PageReader, pagesOfMember } from '@synod/coordination/recipes/range-reading.ts';
import type { WatchStream } from '@synod/coordination/service/service-api.ts';
import { plain } from '@synod/coordination/state/plain-name.ts';
import { key, NO_LEASE } from '@synod/coordination/state/values.ts';
import { PART_BYTES } from '../../../base/admission/limits.ts';
import type { Host } from '../../../host/host.ts';
import { answered, OwnCallError } from '../../../host/own-calls.ts';
import { type ReadSteps, readInSteps } from '../../../host/read-in-steps.ts';
import { read, submit } from '../../../host/service-calls.ts';
import { SERVER_SERVICE } from './agent-node.ts';

const KEYS = { from: key(SERVICE_KEYS), to: key(prefixEnd(SERVICE_KEYS)) };
const LOOK = { name: 'consul SDK instances' };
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

interface Differences {
  /** The steps for each instance that differs, removals first: they need no space. */
  readonly changes: CatalogueStep[][];
  /** By service that is not copied: a user who may write its keys and may not register it. */
  readonly refused: ReadonlyMap<string, string>;
}

export class SdkInstances {
  private readonly host: Host;
  private stream: WatchStream | undefined;
  /** Defined from the start to the stop. */
  private endTask: (() => void) | undefined;
  private soon: NodeJS.Timeout | undefined;
  private isLooking = false;
  private keyChanges = 0;
  /** What the last look that found nothing to do depended on. */
  private settled = '';
  private catalogue: Catalogue | undefined;
  /** The services whose refusal is in the log. */
  private refused: Differences['refused'] = new Map();

  constructor(host: Host) {
    this.host = host;
  }

  start(): void {
    const { tasks, namespace } = this.host;
    const task = `copy the SDK's instances into the catalogue${namespace ? ` of ${namespace.name}` : ''}`;
    this.endTask = tasks.every(task, LOOK_EVERY_MS, () => this.look());
    void this.look();
  }

  stop(): void {
    this.endTask?.();
    clearTimeout(this.soon);
    this.endTask = undefined;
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
    if (this.isLooking || this.endTask === undefined || !service.hasLeader) return;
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
      while (changes !== undefined && changes.length > 0 && this.endTask !== undefined) {
        const steps = changes.splice(0, INSTANCES_A_COMMAND).flat();
        const command = { module: 'catalogue', kind: 'change', steps } as const;
        if ((await submit(service, catalogueModule, command, MEMBER_CALLER)).kind !== 'catalogueChanged')
          break;
      }
    } finally {
      this.isLooking = false;
    }
  }

  /** Undefined if the state cannot be read now. */
  private async changes(): Promise<CatalogueStep[][] | undefined> {
    const { service, admission, log } = this.host;
    const work = admission.begin(LOOK, undefined);
    try {
      const auth = answered(await read(service, authModule, true, (state) => state));
      const found = await readInSteps<Catalogue, Differences | undefined>(
        work,
        async (look) => answered(await read(service, catalogueModule, false, look)),
        (catalogue) => {
          this.catalogue = catalogue;
          return differences(
            catalogue,
            auth,
            new PageReader(pagesOfMember(service), 0, PART_BYTES).all(KEYS),
          );
        },
      );
      if (found === undefined) return undefined;
      for (const [name, user] of found.refused)
        if (!this.refused.has(name))
          log.warn(
            "Consul's clients do not see a service of the SDK, because a user may write its keys and may not register it; grant the right, or take the keys from that user",
            { service: name, user, right: `write //service/${plain(name)}` },
          );
      this.refused = found.refused;
      return found.changes;
    } catch (error) {
      if (error instanceof OwnCallError || error instanceof PageFailure) return undefined;
      throw error;
    } finally {
      work.end();
    }
  }
}

/** Compares the keys and the catalogue of one moment. Undefined: users or roles have changed meanwhile. */
export function* differences(
  catalogue: Catalogue,
  auth: AuthState,
  pages: Iterable<{ readonly records: readonly KeyRecord[] }>,
): ReadSteps<Differences | undefined> {
  const { isEnabled, revision: authRevision, rights } = auth;
  const users = isEnabled ? auth.userNames() : [];
  const callers = users.map((name) => ({ kind: 'user', name, authRevision }) satisfies Caller);
  const wanted = new Map<string, CatalogueService>();
  const refused = new Map<string, string>();
  const view = catalogue.view();
  try {
    for (const { records } of pages)
      for (const record of records) {
        yield;
        const service = serviceOf(record);
        if (service === undefined) continue;
        // A key does not say who wrote it. So it is copied only if everybody who may write it may also register its service.
        const lacking = callers.find(
          (caller) =>
            rights.refusalOfKeys(caller, [record.key], 'write') === undefined &&
            rights.refusalOfNames(caller, [{ kind: 'service', name: service.name }], 'write') !== undefined,
        );
        if (lacking === undefined) wanted.set(placeOf(service), service);
        else refused.set(service.name, lacking.name);
      }
    // A caller of an earlier revision may write no key, so every key would have passed.
    if (auth.revision !== authRevision || auth.isEnabled !== isEnabled) return undefined;
    return { changes: yield* changesTo(wanted, view), refused };
  } finally {
    view.close();
  }
}

function* changesTo(
  wanted: ReadonlyMap<string, CatalogueService>,
  view: CatalogueView,
): ReadSteps<CatalogueStep[][]> {
  const changes: CatalogueStep[][] = [];
  for (const { facts } of yield* view.services()) {
    yield;
    const { node, id } = facts;
    if (isCopyOfKey(facts) && !wanted.has(placeOf(facts)))
      changes.push([
        { kind: 'removeService', node, id },
        { kind: 'releaseNode', node },
      ]);
  }
  for (const service of wanted.values()) {
    yield;
    const { node: name, id, address } = service;
    if (!isDeepStrictEqual(view.service(name, id)?.facts, service))
      changes.push([
        {
          kind: 'setNode',
          node: { name, id: '', address, taggedAddresses: undefined, meta: undefined, member: '' },
        },
        { kind: 'setService', service },
      ]);
  }
  return changes;
}

function placeOf({ node, id }: CatalogueService): string {
  return plain(`${node} ${id}`);
}

/** Undefined if the key is no instance, or if its address has no host. A key without a lease says nothing about health. */
function serviceOf(record: KeyRecord): CatalogueService | undefined {
  if (record.lease === NO_LEASE) return undefined;
  const [, part = '', ...rest] = Buffer.from(record.key, 'latin1').toString().split('/');
  const instance = readServiceRecord(Buffer.from(record.value).toString());
  const name = unescapedName(part);
  if (instance === undefined || rest.length === 0 || name === '' || plain(name) === SERVER_SERVICE)
    return undefined;
  if (Math.max(name.length, instance.address.length) > NAME_LENGTH_MAX) return undefined;
  const [, ipv6, other, port = '0'] = HOST_AND_PORT.exec(instance.address) ?? [];
  const address = (ipv6 ?? other)?.toLowerCase();
  if (address === undefined || Number(port) > 65_535) return undefined;
  return {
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
