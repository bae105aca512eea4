/**
 * Images of this member's state for backups. An open image keeps rows that are overwritten meanwhile, so their number is
 * limited.
 */

import { BACKUPS_AT_ONCE_MAX } from '../limits.ts';
import type { Machine } from '../machine/machine-api.ts';
import type { Completion, ServiceFailure, StateBackup } from './service-api.ts';

export interface StateBackupsParts {
  readonly machine: Pick<Machine, 'capture' | 'revision' | 'whenSettled'>;
  readonly storedBytes: () => number;
}

export class StateBackups {
  private readonly parts: StateBackupsParts;
  private readonly open = new Set<StateBackup>();
  private stopped = false;

  constructor(parts: StateBackupsParts) {
    this.parts = parts;
  }

  get refusal(): 'stopped' | 'tooManyRequests' | undefined {
    if (this.stopped) return 'stopped';
    return this.open.size >= BACKUPS_AT_ONCE_MAX ? 'tooManyRequests' : undefined;
  }

  begin(completion: Completion<StateBackup | ServiceFailure>, leavesRoom = false): void {
    this.parts.machine.whenSettled(() => completion.complete(this.beginSettled(leavesRoom)));
  }

  /** Closes all open backups, because the store cannot be closed while they read it. */
  stop(): void {
    this.stopped = true;
    for (const backup of this.open) backup.close();
  }

  private beginSettled(leavesRoom: boolean): StateBackup | ServiceFailure {
    if (this.refusal !== undefined) return { kind: 'serviceFailure', code: this.refusal };
    if (leavesRoom && this.open.size + 1 >= BACKUPS_AT_ONCE_MAX)
      return { kind: 'serviceFailure', code: 'tooManyRequests' };
    const { machine, storedBytes } = this.parts;
    const image = machine.capture();
    const { open } = this;
    const backup: StateBackup = {
      kind: 'stateBackup',
      index: image.index,
      revision: machine.revision,
      storedBytes: storedBytes(),
      next: () => (open.has(backup) ? image.next() : undefined),
      close() {
        if (open.delete(backup)) image.close();
      },
      isClosed: () => !open.has(backup),
    };
    open.add(backup);
    return backup;
  }
}
