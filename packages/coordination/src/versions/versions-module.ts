/**
 * The cluster version as a module of the state: the version that all members understand. Every member refuses a
 * command that needs a later one, so that members of two releases never apply an entry differently (S9). The first
 * release has version 1.
 */
import type { ByteReader, ByteWriter } from '@synod/consensus';
import type { BackendReader } from '../backend/backend.ts';
import { readMeta } from '../state/meta-row.ts';
import type { StateHash } from '../state/state-hash.ts';
import type { EntryInProgress, ModuleState, StateModule } from '../state/state-module.ts';
import type { Revision } from '../state/values.ts';

/** Proposed by the leader only, once every member has said that it understands the version. */
export interface RaiseVersionCommand {
  readonly module: 'versions';
  readonly kind: 'raise';
  readonly version: number;
}

export interface VersionRaised {
  readonly kind: 'versionRaised';
  /** The version from now on. */
  readonly version: number;
  readonly revision: Revision;
}

export const FIRST_VERSION = 1;
/** From this version on, a rise waits for the end of a trial. The version itself changes no format. */
export const FIRST_TRIAL_VERSION = 12;
/** From this version on, a snapshot is sent as a stream, and its receiver keeps it as a store. */
export const STREAMS_VERSION = 13;

/** By version, from the first trial on: the features that wait for it. `synod upgrade status` lists them. */
export const FEATURES_OF_VERSION: Readonly<Record<number, readonly string[]>> = {
  [FIRST_TRIAL_VERSION]: [],
  [STREAMS_VERSION]: [
    'catch-up without a snapshot file',
    'restoring deleted backups without `?at=`',
    'policies that require TLS',
    "a topic's MaximumMessageSize",
  ],
  14: [
    '`sendMany()`, `trySend()` and replacing a job',
    'the attempts, backoff and time limit of one job',
    'postponing a job',
    'a limit of running jobs',
    'events and lists of jobs',
    'recurring jobs',
  ],
};

/** For a request that needs a later cluster version. */
export const FINISH_UPGRADE = 'upgrade all members, and run `synod upgrade finish`';

const RAISE_TAG = 80;

export class ClusterVersion implements ModuleState<RaiseVersionCommand, VersionRaised> {
  private readonly backend: BackendReader;
  /** Monotonic. Durable, because the machine writes it to its meta row. */
  current = FIRST_VERSION;

  constructor(backend: BackendReader) {
    this.backend = backend;
  }

  load(): void {
    this.current = readMeta(this.backend)?.clusterVersion ?? FIRST_VERSION;
  }

  apply(entry: EntryInProgress, { version }: RaiseVersionCommand): VersionRaised {
    this.current = Math.max(this.current, version);
    return { kind: 'versionRaised', version: this.current, revision: entry.current };
  }

  /** No client can propose this command. */
  refusal(): undefined {
    return undefined;
  }

  /** Adds nothing at version 1, so that members of the first release get the same hash. */
  hashInto(hash: StateHash): void {
    if (this.current > FIRST_VERSION) hash.number(this.current);
  }
}

export const versionsModule: StateModule<RaiseVersionCommand, VersionRaised, ClusterVersion> = {
  name: 'versions',
  tables: [],
  tags: [RAISE_TAG],
  // Every group has this module.
  revisedIn: STREAMS_VERSION,
  write(writer: ByteWriter, { version }) {
    writer.u8(RAISE_TAG);
    writer.varint(version);
  },
  read: (reader: ByteReader) => ({ module: 'versions', kind: 'raise', version: reader.varint() }),
  mendsMembers: true,
  spaceOf: () => 0,
  changesKeys: () => false,
  open: ({ backend }) => new ClusterVersion(backend),
};
