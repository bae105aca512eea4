/**
 * The server under test: Synod on Raft, Synod on Multi-Paxos, or the real etcd 3.7, selected by `SYNOD_INTEROP_TARGET`. Runs on etcd
 * have confirmed the expectations of all interop suites. Contains only the necessary differences: the command, the path of the
 * journal, error messages and time limits. All targets take the same flags.
 */
import { SYNOD_MAIN } from './paths.ts';

export type TargetName = 'synod' | 'synod-paxos' | 'etcd';

export interface Target {
  readonly name: TargetName;
  /** The executable and its first arguments. etcd's flags follow. */
  readonly command: string;
  readonly leadingArguments: readonly string[];
  /** Glob for the files of a member's journal, relative to its data directory. */
  readonly journalGlob: string;
  /** Time from the kill of a leader until a put started after it is acknowledged, with an election timeout of 1 s. */
  readonly writesResumeMsMax: number;
  /** Matches the last lines of a member's log when … */
  readonly refusal: {
    /** … the journal is damaged in the middle. */
    readonly damagedJournal: RegExp;
    /** … the data directory is not writable. */
    readonly unwritableDirectory: RegExp;
    /** … a peer of another cluster connects. Either side may log it. */
    readonly foreignPeer: RegExp;
  };
}

const SYNOD: Target = {
  name: 'synod',
  command: process.execPath,
  leadingArguments: [SYNOD_MAIN, 'start'],
  journalGlob: '**/journal/*.log',
  writesResumeMsMax: 2_000,
  refusal: {
    damagedJournal: /damage|checksum|corrupt/i,
    unwritableDirectory: /permission denied|EACCES|EROFS|read-only|not writable|cannot be written/i,
    foreignPeer: /cluster.?id|another cluster|different cluster/i,
  },
};

const TARGETS: Readonly<Record<TargetName, Target>> = {
  synod: SYNOD,
  'synod-paxos': {
    ...SYNOD,
    name: 'synod-paxos',
    leadingArguments: [...SYNOD.leadingArguments, '--consensus=paxos'],
  },
  etcd: {
    name: 'etcd',
    command: 'etcd',
    leadingArguments: [],
    journalGlob: 'member/wal/*.wal',
    // Measured: 1.0 to 2.3 s.
    writesResumeMsMax: 4_000,
    refusal: {
      damagedJournal: /crc mismatch|crc|unexpected EOF|walpb|proto/i,
      unwritableDirectory: /permission denied|read-only/i,
      foreignPeer: /cluster ID mismatch/i,
    },
  },
};

export function targetNamed(name: string): Target {
  if (Object.hasOwn(TARGETS, name)) return TARGETS[name as TargetName];
  throw new Error(
    `SYNOD_INTEROP_TARGET is ${JSON.stringify(name)}: it must be ${Object.keys(TARGETS).join(', ')}`,
  );
}

/** The target of this run. */
export const target: Target = targetNamed(process.env['SYNOD_INTEROP_TARGET'] ?? 'synod');

/** With `--once` and `--short`, suites leave out their long tests. */
export const isOnce = process.env['SYNOD_INTEROP_ONCE'] === 'true';

/** With `--namespaces`, each shared cluster of Synod has these two, and `SYNOD_INTEROP_NAMESPACE` names the one under test. */
export const NAMESPACES = ['first', 'second'] as const;
export const namespaceUnderTest = process.env['SYNOD_INTEROP_NAMESPACE'];
