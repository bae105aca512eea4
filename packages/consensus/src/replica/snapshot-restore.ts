/** Restores the state from a snapshot that has arrived: from the store that its stream has filled, or from its verified file. */
import type {
  AnyStateMachine,
  Clock,
  Disk,
  DiskError,
  ImageStreams,
  StateRestore,
  StoredImage,
} from '../core/ports.ts';
import { DiskFailure, describeDiskError } from '../journal/journal-error.ts';
import type { GroupNumber, LogIndex } from '../vocabulary/numbers.ts';
import { piecesOfFile, readWholeFile, type SealFailure, snapshotPath, toFailure } from './snapshot-files.ts';

export interface RestorePorts {
  readonly machine: AnyStateMachine;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly group: GroupNumber;
  /** Asked before each step. False: the machine drops its old state before it loads the new one. Default: true. */
  readonly mayHoldTwoStates?: (() => boolean) | undefined;
}

export function streamsOf(machine: AnyStateMachine): ImageStreams | undefined {
  return 'apply' in machine ? machine.streams : undefined;
}

/** Calls back with the failure, if there is one. @returns a function that gives the restore up, if it is not finished */
export function restoreSnapshot(
  ports: RestorePorts,
  index: LogIndex,
  done: (failure: string | undefined, diskError?: DiskError) => void,
): () => void {
  const { machine, clock } = ports;
  const path = snapshotPath(index, ports.group);
  let name = `the snapshot file ${path}`;
  const fail = (detail: string, diskError?: DiskError): void =>
    done(`${name} cannot be restored: ${detail}`, diskError);
  if ('restoreFrom' in machine) {
    machine.restoreFrom(index, piecesOfFile(ports, path), (error) => {
      if (error === undefined) done(undefined);
      else fail(error.message, error instanceof DiskFailure ? error.diskError : undefined);
    });
    return () => {};
  }
  /** Undefined once it is finished or aborted. */
  let image: StoredImage | undefined;
  const abort = (): void => {
    image?.abort();
    image = undefined;
  };
  const failed = (result: SealFailure): void => {
    abort();
    if (result.kind === 'disk') fail(describeDiskError(result.error), result.error);
    else fail(result.detail);
  };
  const attempt = (step: () => void): void => {
    try {
      step();
    } catch (error) {
      failed(toFailure(error));
    }
  };
  const later = (step: () => void): void => clock.defer(() => image && attempt(step));
  const end = (): void => {
    if (image?.prepare?.(ports.mayHoldTwoStates?.() === false) === true) {
      later(end);
      return;
    }
    const whole = image;
    image = undefined;
    whole?.finish((error) =>
      done(error && `the state of ${name} could not be made durable: ${error.message}`),
    );
  };
  attempt(() => {
    image = machine.streams?.kept(index);
    if (image !== undefined) {
      name = `the snapshot of entry ${index}`;
      return end();
    }
    const restore: StateRestore = machine.beginRestore(index);
    image = restore;
    const piece = (bytes: Uint8Array): void => restore.write(bytes);
    readWholeFile({ ...ports, clock: { defer: later } }, path, { piece, end, failed });
  });
  return abort;
}
