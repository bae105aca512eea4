/**
 * Namespaces as a module of the state (docs/internals/spec/namespaces.md). Group 0 has their list. A namespace's own group runs this
 * module too, for the commands with which its hosts bring in what group 0 has decided: its root user, and its list of members.
 */
import { latin1Encode, readHexId, unreachable, writeHexId } from '@synod/consensus';
import { COUNT, fieldsOf, LATIN1, listOf, oneOf, optional } from '@synod/consensus/bytes/fields.ts';
import { type AccessKey, type AccessKeys, accessKeysModule } from '../access-keys/access-keys-module.ts';
import { ROOT } from '../auth/auth-commands.ts';
import { authModule } from '../auth/auth-module.ts';
import type { AuthState } from '../auth/auth-state.ts';
import type { Backend } from '../backend/backend.ts';
import { type GroupRecords, groupsModule } from '../groups/groups-module.ts';
import { PLACEMENT_VERSION, type Placements, placementsModule } from '../groups/placements-module.ts';
import type { MemberDirectory } from '../members/member-directory.ts';
import { membersModule } from '../members/members-module.ts';
import type { Caller, Refusal } from '../state/caller.ts';
import { commandTable } from '../state/command-table.ts';
import { rowOf, TEXT } from '../state/field-codec.ts';
import type { EntryInProgress, ModuleState, StateModule } from '../state/state-module.ts';
import type { MemberFacts, Revision } from '../state/values.ts';

export interface Namespace {
  readonly name: string;
  /** The name of its group, which no other namespace has had or will have (H5). */
  readonly group: string;
  readonly protocol: string;
  /** Each member adds its offset. */
  readonly port: number;
  /** 0: as for group 0. */
  readonly quotaBytes: number;
  /** At each host. 0: no limit. */
  readonly requestsPerSecondMax: number;
  /** Undefined: it began without authentication. */
  readonly root: NamespaceRoot | undefined;
  /** A restore passes through all three. `filling`: one member takes the backup in. `spreading`: the other hosts get their copies. */
  readonly stage: (typeof STAGES)[number];
}

/** The password that the operator has given to root. The namespace's users may have changed it since. */
export interface NamespaceRoot {
  /** From 1. Rises with each password. */
  readonly edition: number;
  readonly passwordHash: string;
  /** The same password, for a protocol whose logins a hash cannot check. */
  readonly key: AccessKey | undefined;
}

/** Undefined: it stays as it is. */
export type NamespaceChange = {
  readonly [Field in 'port' | 'quotaBytes' | 'requestsPerSecondMax' | 'root' | 'stage']?:
    | Namespace[Field]
    | undefined;
} & { readonly copies?: number | undefined };

export type ListedHostFacts = Pick<MemberFacts, 'id' | 'name' | 'peerUrls' | 'clientUrls'>;

export type NamespaceCommand = { readonly module: 'namespaces' } & (
  | /** 0 copies: the default. */ {
      readonly kind: 'create';
      readonly namespace: Namespace;
      readonly copies: number;
    }
  | ({ readonly kind: 'change'; readonly group: string } & NamespaceChange)
  | { readonly kind: 'delete'; readonly group: string }
  // These three are for a namespace's own log. A recovery also lists a removed survivor in group 0 (RC9).
  | { readonly kind: 'setRoot'; readonly root: NamespaceRoot }
  | { readonly kind: 'listHost'; readonly host: ListedHostFacts }
  | { readonly kind: 'unlistHost'; readonly id: string }
);

export interface NamespacesChanged {
  readonly kind: 'namespacesChanged';
  readonly outcome: 'done' | 'unknown' | 'nameTaken' | 'portTaken' | 'membersFull' | 'numbersUsedUp';
  readonly revision: Revision;
}

type Outcome = NamespacesChanged['outcome'];

/** A hundred idle groups cost a member 3 % of a core. */
export const GROUPS_A_MEMBER_MAX = 100;
/** Frames between members reserve 0xfffe and 0xffff. */
export const GROUP_NUMBER_MAX = 0xfffd;

export const NAMESPACES_TABLE = 44;
const ROOT_TABLE = 45;
const ROOT_ROW = Uint8Array.of(0);
const STAGES = ['filling', 'spreading', 'serving'] as const;
const MEMBER_ID = { write: writeHexId, read: readHexId };
const STAGE = oneOf(...STAGES);
const ROOT_FIELDS = fieldsOf<NamespaceRoot>({
  edition: COUNT,
  passwordHash: TEXT,
  key: optional(fieldsOf<AccessKey>({ id: LATIN1, user: TEXT, sealedSecret: LATIN1, createdMs: COUNT })),
});
const NAMESPACE_FIELDS = fieldsOf<Namespace>({
  name: TEXT,
  group: TEXT,
  protocol: TEXT,
  port: COUNT,
  quotaBytes: COUNT,
  requestsPerSecondMax: COUNT,
  root: optional(ROOT_FIELDS),
  stage: STAGE,
});
export const NAMESPACE_ROW = rowOf(1, NAMESPACE_FIELDS);
const EDITION = rowOf(1, COUNT);

interface NamespacesParts {
  readonly backend: Backend;
  readonly auth: AuthState;
  readonly accessKeys: AccessKeys;
  readonly directory: MemberDirectory;
  readonly groups: GroupRecords;
  readonly placements: Placements;
}

export class NamespaceRecords implements ModuleState<NamespaceCommand, NamespacesChanged> {
  /** Called inside the apply after each change, and after a snapshot. They may only take note. */
  readonly listeners = new Set<() => void>();
  /** In a namespace's own state: the edition of the last root that it has taken. Durable, and only rises. */
  rootEdition = 0;
  private readonly parts: NamespacesParts;
  private readonly byGroup = new Map<string, Namespace>();

  constructor(parts: NamespacesParts) {
    this.parts = parts;
  }

  load(): void {
    const { backend } = this.parts;
    this.byGroup.clear();
    for (const { value } of backend.scan(NAMESPACES_TABLE, {})) {
      const namespace = NAMESPACE_ROW.decode(value);
      this.byGroup.set(namespace.group, namespace);
    }
    const edition = backend.get(ROOT_TABLE, ROOT_ROW);
    this.rootEdition = edition === undefined ? 0 : EDITION.decode(edition);
    for (const listener of this.listeners) listener();
  }

  /** By name. */
  list(): Namespace[] {
    return [...this.byGroup.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  named(name: string): Namespace | undefined {
    return this.list().find((namespace) => namespace.name === name);
  }

  inGroup(group: string): Namespace | undefined {
    return this.byGroup.get(group);
  }

  apply(entry: EntryInProgress, command: NamespaceCommand): NamespacesChanged {
    const outcome = this.carryOut(entry, command);
    if (outcome === 'done') for (const listener of this.listeners) listener();
    return { kind: 'namespacesChanged', outcome, revision: entry.current };
  }

  refusal(caller: Caller | undefined): Refusal | undefined {
    return this.parts.auth.rights.refusalOfRoot(caller);
  }

  private carryOut(entry: EntryInProgress, command: NamespaceCommand): Outcome {
    switch (command.kind) {
      case 'create':
        return this.create(command.namespace, command.copies);
      case 'change':
        return this.change(command.group, command);
      case 'delete':
        return this.delete(command.group);
      case 'setRoot':
        if (command.root.edition > this.rootEdition) this.setRoot(entry, command.root);
        return 'done';
      case 'listHost':
        this.parts.directory.mirror(command.host.id, { ...command.host, isLearner: false });
        return 'done';
      case 'unlistHost':
        this.parts.directory.mirror(command.id, undefined);
        return 'done';
      default:
        return unreachable(command);
    }
  }

  private create(namespace: Namespace, copies: number): Outcome {
    const { groups } = this.parts;
    const { name, group, port } = namespace;
    if (this.named(name) ?? this.byGroup.get(group) ?? groups.named(group)) return 'nameTaken';
    if (this.list().some((other) => other.port === port)) return 'portTaken';
    const names = new Set([...groups.list().map((record) => record.name), ...this.byGroup.keys(), group]);
    if (names.size + groups.dropped().length > GROUP_NUMBER_MAX) return 'numbersUsedUp';
    if (!this.hasRoom(names, group, copies)) return 'membersFull';
    return this.put(namespace, copies);
  }

  /** Counts on the planner, which spreads the copies evenly. */
  private hasRoom(names: ReadonlySet<string>, added: string, addedCopies: number): boolean {
    const { placements } = this.parts;
    const members = Math.max(1, placements.takers().length);
    let copies = 0;
    for (const name of names) {
      const isPlaced = name === added || this.byGroup.has(name) || placements.of(name) !== undefined;
      const wanted = (name === added && addedCopies) || placements.copiesOf(name);
      copies += isPlaced ? Math.min(wanted, members) : members;
    }
    return copies <= GROUPS_A_MEMBER_MAX * members;
  }

  private change(group: string, change: NamespaceChange): Outcome {
    const known = this.byGroup.get(group);
    if (known === undefined) return 'unknown';
    const { port = known.port, quotaBytes = known.quotaBytes, stage = known.stage } = change;
    const { requestsPerSecondMax = known.requestsPerSecondMax } = change;
    if (this.list().some((other) => other !== known && other.port === port)) return 'portTaken';
    const root = change.root ? { ...change.root, edition: (known.root?.edition ?? 0) + 1 } : known.root;
    return this.put({ ...known, port, quotaBytes, requestsPerSecondMax, root, stage }, change.copies);
  }

  private put(namespace: Namespace, copies: number | undefined): Outcome {
    const { backend, placements } = this.parts;
    const { group } = namespace;
    this.byGroup.set(group, namespace);
    backend.put(NAMESPACES_TABLE, latin1Encode(group), NAMESPACE_ROW.encode(namespace));
    if (copies !== undefined)
      placements.change({ module: 'placements', kind: 'setCopies', name: group, copies });
    return 'done';
  }

  private delete(group: string): Outcome {
    if (!this.byGroup.delete(group)) return 'unknown';
    this.parts.backend.remove(NAMESPACES_TABLE, latin1Encode(group));
    this.parts.placements.change({ module: 'placements', kind: 'drop', name: group });
    return 'done';
  }

  /** One entry makes root and enables authentication, so no crash leaves half of it (NS3). */
  private setRoot(entry: EntryInProgress, { edition, passwordHash, key }: NamespaceRoot): void {
    const { auth, accessKeys, backend } = this.parts;
    const module = 'auth';
    const roles = auth.user(ROOT)?.roles ?? [];
    // A user without a password cannot be given one, and root cannot be deleted while authentication is enabled.
    if (auth.user(ROOT)?.passwordHash === undefined) {
      auth.apply(entry, { module, kind: 'disable' });
      auth.apply(entry, { module, kind: 'deleteUser', user: ROOT });
      auth.apply(entry, { module, kind: 'addUser', user: ROOT, passwordHash });
    } else auth.apply(entry, { module, kind: 'changePassword', user: ROOT, passwordHash });
    auth.apply(entry, { module, kind: 'addRole', role: ROOT });
    auth.apply(entry, { module, kind: 'replaceRoles', user: ROOT, roles: [...roles, ROOT] });
    auth.apply(entry, { module, kind: 'enable' });
    for (const { id, user } of [...accessKeys.byId.values()])
      if (user === ROOT) accessKeys.apply(entry, { module: 'accessKeys', kind: 'deleteAccessKey', id });
    if (key !== undefined) accessKeys.apply(entry, { module: 'accessKeys', kind: 'addAccessKey', key });
    this.rootEdition = edition;
    backend.put(ROOT_TABLE, ROOT_ROW, EDITION.encode(edition));
  }
}

export const namespacesModule: StateModule<NamespaceCommand, NamespacesChanged, NamespaceRecords> = {
  ...commandTable<NamespaceCommand>('namespaces', {
    create: [104, { namespace: NAMESPACE_FIELDS, copies: COUNT }],
    change: [
      105,
      {
        group: TEXT,
        port: optional(COUNT),
        quotaBytes: optional(COUNT),
        requestsPerSecondMax: optional(COUNT),
        root: optional(ROOT_FIELDS),
        stage: optional(STAGE),
        copies: optional(COUNT),
      },
    ],
    delete: [106, { group: TEXT }],
    setRoot: [107, { root: ROOT_FIELDS }],
    listHost: [
      108,
      {
        host: fieldsOf<ListedHostFacts>({
          id: MEMBER_ID,
          name: TEXT,
          peerUrls: listOf(TEXT),
          clientUrls: listOf(TEXT),
        }),
      },
    ],
    unlistHost: [109, { id: MEMBER_ID }],
  }),
  tables: [
    { number: NAMESPACES_TABLE, inNewCluster: 'keptWithGroups' },
    { number: ROOT_TABLE, inNewCluster: 'keptWithGroups' },
  ],
  since: PLACEMENT_VERSION,
  // A namespace that is full or damaged must still follow its hosts.
  mendsMembers: true,
  spaceOf: () => 0,
  changesKeys: () => false,
  open: ({ backend, state }) =>
    new NamespaceRecords({
      backend,
      auth: state(authModule),
      accessKeys: state(accessKeysModule),
      directory: state(membersModule),
      groups: state(groupsModule),
      placements: state(placementsModule),
    }),
};

/** The name of a namespace's group. @param id eight random hex digits */
export function groupOfNamespace(namespace: string, id: string): string {
  return `ns-${namespace}-${id}`;
}

/** Undefined: the group is no namespace's. */
export function namespaceOfGroup(group: string): string | undefined {
  return /^ns-(.+)-[\da-f]{8}$/.exec(group)?.[1];
}
