/**
 * What every capability is to the member, the command line, `synod dev` and the dashboard. A capability is a folder in
 * `capabilities/` and a line in `capabilities/list.ts`. docs/extending.md says how to add one.
 */

import type { MemberPaces } from '@synod/coordination/member/paces.ts';
import type { MemberVitals } from '@synod/dashboard/glance/glance.ts';
import type { Command } from 'commander';
import type { FlagReader, FlagTable } from '../../base/flags/flag-table.ts';
import type { ListedCommands } from '../../terminal/commands/client-command.ts';
import type { HealthFinding } from '../health.ts';
import type { BasicHost, Host, Protocol } from '../host.ts';
import type { PageCall } from '../page-calls/page-call.ts';
import type { BackupShare, BackupUnderWay, RestoredPart, RestoreSite } from './backup.ts';
import type { ManagedSupport } from './managed.ts';
import type { NamespaceSupport } from './namespace.ts';
import type { StartSimulated } from './simulation.ts';
import type { UndoKind } from './undo.ts';

/** Every member and many commands load this object, so its file imports little. The rest loads on demand. */
export type Capability<Settings = unknown> =
  | (CapabilityOn<Host, Settings> & { readonly inWorker?: undefined })
  | (CapabilityOn<BasicHost, Settings> & {
      /**
       * With `--workers` it runs in one of them, whose host has only `MIRRORED_MODULES` of group 0. `too`: it also runs in the member's
       * own process, which answers for its health and backups. See `Host.process`.
       */
      readonly inWorker: 'only' | 'too';
    });

interface CapabilityOn<OwnHost, Settings> {
  /** Also the name of its folder, its tests, its world in the simulator, its view in the dashboard, and its page. */
  readonly name: string;
  /** Flags of `synod start`. Each is also a variable, and a key of the configuration file. */
  readonly flags: FlagTable;
  /** Its ports that can have TLS, by their names in `--client-cert-ports`, and whether their clients usually can show a certificate. */
  readonly clientCertificates?: Readonly<Record<string, 'usual' | 'unusual'>>;
  /** @throws ConfigFailure */
  configure(flags: FlagReader, context: ConfigureContext): Configured<Settings>;
  /** Commands that talk to the addresses for clients, with the options of `synod get`. */
  readonly commands?: ListedCommands;
  /** Commands with options and connections of their own. */
  readonly tools?: {
    readonly names: readonly string[];
    load(): Promise<(program: Command) => void>;
  };
  /** Its lines in `synod --help`, which must name the first word of each command and tool. */
  readonly helpLines?: readonly (readonly [commands: string, purpose: string])[];
  readonly dev: DevSupport;
  readonly managed?: ManagedSupport<Settings>;
  /** Undefined: no namespace can speak its protocol. */
  readonly namespace?: NamespaceSupport<Settings>;
  /** Loaded when a browser first asks, also at a member where the capability is off. */
  dashboard?(host: Host, settings: Settings | undefined): Promise<DashboardPart>;
  /** Its command `synod undo NAME`. */
  readonly undo?: { readonly name: string; readonly summary: string; load(): Promise<UndoKind> };
  /** Loads what it runs in the members of `synod/testing`. Undefined: it is not there. */
  readonly simulated?: () => Promise<StartSimulated>;
  /**
   * Recognizes the data directory of another server with this protocol: a member would start empty beside that data, as if
   * everything were lost. Returns what the user should do; undefined if the directory holds no such data.
   */
  refuseDirectory?(directory: string): string | undefined;
  /** Puts the parts of its `backup`, if there are any, into the directory of a new member. Rejects with BackupProblem or MalformedBytes. */
  restore?(parts: readonly RestoredPart[], site: RestoreSite): Promise<void>;
  /** In the place of `restore`, if the operator leaves the capability out: drops what it has in group 0. */
  leaveOut?(site: RestoreSite): Promise<void>;
  /** The capabilities that hold some of its data. `--only` restores them with it. */
  readonly storesIn?: readonly string[];
  /**
   * Loads the code. The member calls the result before it applies its journal, so nothing is awaited in between. It must not
   * listen yet.
   */
  load(settings: Settings): Promise<(host: OwnHost) => RunningCapability>;
  /** It serves its clients in a thread of its own, which gets a share of the member's memory (`memoryOfThread`). */
  readonly hasOwnThread?: true;
  /** All its data is in the group of its name, which `synod disable` deletes. This says what is lost. See `Groups.currentName`. */
  readonly lostByRemoval?: string;
  /** All its data is in group 0. */
  readonly isServedByObservers?: true;
  /** In the place of `load`, for a capability that is off at a witness and has a group in which the witness must vote. */
  loadForWitness?(): Promise<(host: OwnHost) => RunningCapability>;
}

export interface ConfigureContext {
  readonly readFile: (path: string) => string | Uint8Array;
  readonly workingDirectory: string;
  readonly electionTimeoutMs: number;
  readonly requestBytesMax: number;
  /** The operator has declared that the volumes are encrypted. */
  readonly isEncryptedAtRest: boolean;
  readonly warn: (message: string) => void;
}

export interface Configured<Settings> {
  /** Plain data. Undefined: the capability is off at this member. */
  readonly settings: Settings | undefined;
  /** Its TCP addresses. The member checks that they are free, and that it has a certificate for the secure ones. */
  readonly urls: readonly string[];
  /** For the leader's work on its state, which also a member does where the capability is off. */
  readonly paces?: Partial<MemberPaces>;
}

/** A capability in a running member. */
export interface RunningCapability extends Protocol {
  /**
   * What is wrong in the whole cluster, or would be without the members that have these ids. The quorums and quotas of its groups
   * are judged already. One member is asked, also without a leader.
   */
  health?(without: readonly string[]): Promise<HealthFinding[]>;
  /** False while this member does not do its part, although its groups may work. A rolling restart waits for it. Default: true. */
  isServed?(): boolean | Promise<boolean>;
  /** Work that makes the next backups smaller. It may take long, and never rejects. */
  beforeBackup?(): Promise<void>;
  /** For data outside group 0. A backup is refused while the cluster has a group that no capability gives. */
  backup?(underWay: BackupUnderWay): BackupShare | Promise<BackupShare>;
}

/** What `synod dev --with NAME` does. */
export interface DevSupport {
  readonly ports: readonly DevPort[];
  /** Whether its clients sign requests with access keys. */
  readonly usesAccessKeys?: true;
  /** Further options of `synod dev`. */
  readonly options?: readonly (readonly [usage: string, help: string])[];
  /**
   * Runs before the members start, with HOST:PORT of its ports at all of them. Resolves to further flags for every member. A
   * rejection is shown to the user.
   */
  prepare?(options: { readonly dataDir: string }, endpoints: readonly string[]): Promise<string[]>;
}

export interface DevPort {
  /** As `synod dev` prints it. */
  readonly name: string;
  /** The flag of `synod start` that takes the address. */
  readonly flag: string;
  /** Default: http. */
  readonly scheme?: string;
  /** Added to the member's port for clients. */
  readonly offset: number;
  /** `--with` also takes the name of this port, and then opens it without the capability's other ports. */
  readonly isOptional?: true;
  /** A command to try it with. The endpoints are HOST:PORT of all members. */
  tryIt(endpoints: readonly [string, ...string[]], dataDirectory: string): string;
}

export interface DashboardPart {
  /** By the name that the page calls. Each checks the visitor's rights. */
  readonly calls?: Readonly<Record<string, (call: PageCall) => unknown>>;
  /** A view that the menu lists only because this member has the capability on. */
  readonly optionalView?: string | undefined;
  /** What it adds to this member's row of the overview. */
  vitals?(): Promise<Partial<MemberVitals>>;
}
