/** Measures how long this replica's disk takes. */

export class Patience {
  readonly ticks: number;
  syncMs = 0;

  constructor(options: { readonly electionTimeoutTicks: number }) {
    this.ticks = options.electionTimeoutTicks;
  }

  synced(_bytes: number, milliseconds: number): void {
    this.syncMs += (milliseconds - this.syncMs) / 8;
  }
}
