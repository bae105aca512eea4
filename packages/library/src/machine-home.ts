/** A member's data directory, and the member on Node's disk and clock. */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { DiskFailure, describeDiskError } from '@synod/consensus';
import { makeDirectory } from '@synod/network/files/durable-files.ts';
import { CertificateFailure } from '@synod/network/tls/pem-file.ts';
import { libraryError } from '@synod/runtime/embedding/library-error.ts';
import type { MemberIdentity } from '@synod/runtime/start/identity-file.ts';
import { StartFailure } from '@synod/runtime/start/start-failure.ts';
import { type TakenDirectories, takeDirectories } from '@synod/runtime/start/taken-directories.ts';
import { EndRecordingDisk } from '@synod/runtime/storage/journal-end.ts';
import { CLOCK } from '@synod/runtime/time/runtime.ts';
import { groupDirectory } from '@synod/runtime/volume/group-directory.ts';
import { inLibraryTerms } from './library-log.ts';
import type { AnyMachine } from './machine/application.ts';
import { MachineMember, type MachineMemberParts } from './machine-member.ts';
import type { ReplicationConfig } from './replication-options.ts';

type OptionalParts = Partial<Pick<MachineMemberParts, 'transport' | 'peers' | 'observe' | 'replicaOptions'>>;

export class MachineHome {
  readonly config: ReplicationConfig;
  readonly disk: EndRecordingDisk;
  private readonly machine: AnyMachine;
  private readonly lock: TakenDirectories;

  /** Locks the directory until `release`. @throws StartFailure */
  constructor(machine: AnyMachine, config: ReplicationConfig) {
    this.machine = machine;
    this.config = config;
    this.lock = takeDirectories(config);
    this.disk = new EndRecordingDisk(config.dataDirectory);
    for (const remark of this.lock.warnings) config.log.info(remark);
  }

  /** How to delete this member's data, and not that of other groups. */
  get howToEmpty(): string {
    const { dataDirectory } = this.config;
    const groups = groupDirectory(dataDirectory, '');
    return existsSync(groups) ? `delete all in ${dataDirectory} except ${groups}` : `delete ${dataDirectory}`;
  }

  pathOf(name: string): string {
    return join(this.config.dataDirectory, name);
  }

  /** It is not open yet. By default it reaches nobody. */
  member(identity: MemberIdentity, parts: OptionalParts = {}): MachineMember {
    const { machine, config, disk } = this;
    const machineDirectory = this.pathOf('machine');
    makeDirectory(machineDirectory);
    return new MachineMember({
      ...config,
      machine,
      machineDirectory,
      identity,
      disk,
      peerUrls: config.advertisePeerUrls,
      clock: CLOCK,
      wallClockMs: () => Date.now(),
      random: Math.random,
      salt: randomBytes(4).readUInt32LE(),
      transport: { send: () => undefined, queuedBytes: () => 0 },
      peers: () => [],
      observe: () => undefined,
      ...parts,
    });
  }

  release(): void {
    this.disk.close();
    this.lock.release();
  }
}

/** Turns the server's reasons for a failed start into errors of the library. */
export function startError(error: unknown): unknown {
  if (error instanceof DiskFailure)
    return libraryError({ message: describeDiskError(error.diskError) }, error);
  if (!(error instanceof StartFailure || error instanceof CertificateFailure)) return error;
  return libraryError({ message: inLibraryTerms(error.message) }, error);
}
