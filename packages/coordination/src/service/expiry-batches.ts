/**
 * Submits the expiries that are due, a batch at a time, so that clients' writes come between them (V8). A batch goes at each tick, and
 * also as soon as the log has answered all before it. So leases end as fast as they can be granted.
 */

export class ExpiryBatches<Command> {
  private readonly take: (untilMs: number) => readonly Command[];
  private readonly submit: (command: Command, done: (isAnswered: boolean) => void) => void;
  /** Of the last tick. */
  private untilMs = 0;
  private underWayCount = 0;

  /**
   * @param take gives the next batch
   * @param submit calls `done` with false if the expiry has to be tried again
   */
  constructor(take: ExpiryBatches<Command>['take'], submit: ExpiryBatches<Command>['submit']) {
    this.take = take;
    this.submit = submit;
  }

  /** @param untilMs see `ExpiryTime` */
  tick(untilMs: number): void {
    this.untilMs = untilMs;
    const batch = this.take(untilMs);
    this.underWayCount += batch.length;
    for (const command of batch)
      this.submit(command, (isAnswered) => {
        if (--this.underWayCount === 0 && isAnswered) this.tick(this.untilMs);
      });
  }
}
