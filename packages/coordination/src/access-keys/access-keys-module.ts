/**
 * Access keys: an id and a secret with which a user signs requests. Checking a signature needs the secret itself, so
 * the server encrypts it before it enters the log. A key ends with its user.
 */
import { latin1Encode } from '@synod/consensus';
import { COUNT, fieldsOf, LATIN1 } from '@synod/consensus/bytes/fields.ts';
import { authModule } from '../auth/auth-module.ts';
import type { AuthState } from '../auth/auth-state.ts';
import type { Backend, BackendReader } from '../backend/backend.ts';
import type { Caller, Refusal } from '../state/caller.ts';
import { commandTable } from '../state/command-table.ts';
import { rowOf, TEXT } from '../state/field-codec.ts';
import { atOnce, eachRow, type LoadSteps } from '../state/load-steps.ts';
import type { EntryInProgress, ModuleState, StateModule } from '../state/state-module.ts';
import type { Revision } from '../state/values.ts';

export interface AccessKey {
  readonly id: string;
  readonly user: string;
  readonly sealedSecret: string;
  /** Since 1970. */
  readonly createdMs: number;
}

export type AccessKeyCommand = { readonly module: 'accessKeys' } & (
  | { readonly kind: 'addAccessKey'; readonly key: AccessKey }
  | { readonly kind: 'deleteAccessKey'; readonly id: string }
);

export interface AccessKeyResult {
  readonly kind: 'accessKeysChanged';
  readonly outcome: 'done' | 'userUnknown' | 'keyExists' | 'keyUnknown';
  readonly revision: Revision;
}

/** The secret of a key whose id begins so is also a password. Only managed clusters make such keys, so from version 6 on. */
export const LOGIN_KEY_PREFIX = 'SYNL';

const ACCESS_KEYS_TABLE = 55;
/** About what a key takes in the store. */
const KEY_BYTES = 256;
export const ACCESS_KEY = fieldsOf<AccessKey>({
  id: LATIN1,
  user: TEXT,
  sealedSecret: LATIN1,
  createdMs: COUNT,
});
const KEY_ROW = rowOf(1, ACCESS_KEY);

export const accessKeysModule: StateModule<AccessKeyCommand, AccessKeyResult, AccessKeys> = {
  ...commandTable<AccessKeyCommand>('accessKeys', {
    addAccessKey: [238, { key: ACCESS_KEY }],
    deleteAccessKey: [239, { id: LATIN1 }],
  }),
  tables: [{ number: ACCESS_KEYS_TABLE, inNewCluster: 'kept' }],
  since: 3,
  spaceOf: ({ kind }) => (kind === 'addAccessKey' ? KEY_BYTES : 0),
  changesKeys: () => false,
  open: ({ backend, state }) => new AccessKeys(backend, state(authModule)),
};

export class AccessKeys implements ModuleState<AccessKeyCommand, AccessKeyResult> {
  private readonly backend: Backend;
  private readonly auth: AuthState;
  private keys = new Map<string, AccessKey>();

  constructor(backend: Backend, auth: AuthState) {
    this.backend = backend;
    this.auth = auth;
    auth.atUserDeleted.push((name) => {
      for (const { id, user } of this.keys.values()) if (user === name) this.remove(id);
    });
  }

  get byId(): ReadonlyMap<string, AccessKey> {
    return this.keys;
  }

  load(): void {
    atOnce(this.prepareLoad(this.backend))();
  }

  *prepareLoad(rows: BackendReader): LoadSteps<() => void> {
    const keys = new Map<string, AccessKey>();
    yield* eachRow(rows, ACCESS_KEYS_TABLE, ({ value }) => {
      const key = KEY_ROW.decode(value);
      keys.set(key.id, key);
    });
    return () => {
      this.keys = keys;
    };
  }

  apply(entry: EntryInProgress, command: AccessKeyCommand): AccessKeyResult {
    const outcome = command.kind === 'addAccessKey' ? this.add(command.key) : this.remove(command.id);
    return { kind: 'accessKeysChanged', outcome, revision: entry.current };
  }

  refusal(caller: Caller | undefined): Refusal | undefined {
    return this.auth.rights.refusalOfRoot(caller);
  }

  private add(key: AccessKey): AccessKeyResult['outcome'] {
    if (this.auth.user(key.user) === undefined) return 'userUnknown';
    if (this.keys.has(key.id)) return 'keyExists';
    this.keys.set(key.id, key);
    this.backend.put(ACCESS_KEYS_TABLE, latin1Encode(key.id), KEY_ROW.encode(key));
    return 'done';
  }

  private remove(id: string): AccessKeyResult['outcome'] {
    const key = this.keys.get(id);
    if (key === undefined) return 'keyUnknown';
    this.keys.delete(id);
    if (id.startsWith(LOGIN_KEY_PREFIX)) this.auth.signOut(key.user);
    this.backend.remove(ACCESS_KEYS_TABLE, latin1Encode(id));
    return 'done';
  }
}
