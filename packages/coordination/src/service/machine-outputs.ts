/** Passes the state machine's outputs to the member. The machine is created first, so the member connects later. */
import type { CommandResult } from '../machine/commands.ts';
import type { MachineOutputs, ProposalOrigin } from '../machine/machine-api.ts';
import type { AuthChange, LeaseChange } from '../state/state-changes.ts';
import type { KeyEvent, KeySpan, Revision } from '../state/values.ts';

export interface OutputReceivers {
  readonly result: (origin: ProposalOrigin, results: readonly CommandResult[]) => void;
  readonly events: MachineOutputs['events'];
  readonly compacted: (revision: Revision) => void;
  readonly leaseChanged: (change: LeaseChange) => void;
  readonly authChanged: (change: AuthChange) => void;
  readonly membersChanged: () => void;
  readonly restored: () => void;
}

export class ConnectedOutputs implements MachineOutputs {
  /** Undefined until the member exists. Nothing is applied before. */
  private receivers: OutputReceivers | undefined;

  connect(receivers: OutputReceivers): void {
    this.receivers = receivers;
  }

  result(origin: ProposalOrigin, results: readonly CommandResult[]): void {
    this.receivers?.result(origin, results);
  }

  events(revision: Revision, events: readonly KeyEvent[], deleted?: readonly KeySpan[]): void {
    this.receivers?.events(revision, events, deleted);
  }

  compacted(revision: Revision): void {
    this.receivers?.compacted(revision);
  }

  leaseChanged(change: LeaseChange): void {
    this.receivers?.leaseChanged(change);
  }

  authChanged(change: AuthChange): void {
    this.receivers?.authChanged(change);
  }

  membersChanged(): void {
    this.receivers?.membersChanged();
  }

  restored(): void {
    this.receivers?.restored();
  }
}
