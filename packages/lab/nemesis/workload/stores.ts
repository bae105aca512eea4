/** The clients of queues, files and PostgreSQL. */
import { PUBLISHES, UPLOAD_EVENTS } from '../../harness/stores/fan-out.ts';
import { FILES } from '../../harness/stores/files.ts';
import { JOBS } from '../../harness/stores/jobs.ts';
import { ROWS } from '../../harness/stores/rows.ts';
import { Actor } from './actor.ts';
import { driverOf, Items, prepare } from './items.ts';
import { Messages, SQS } from './messages.ts';
import { insist } from './read-back.ts';
import { Registers } from './registers.ts';
import type { Stage } from './stage.ts';
import { POSTGRES, POSTGRES_CALLS, S3, S3_CALLS } from './store-registers.ts';
import { REGISTER_SPACE } from './workload.ts';

export class Stores {
  private readonly stage: Stage;
  private readonly messages: Messages;
  private readonly files = new Registers('file-');
  private readonly rows = new Registers('row-');
  private readonly items = [new Items(FILES, 's3'), new Items(ROWS, 'postgres')];

  constructor(stage: Stage) {
    this.stage = stage;
    this.messages = new Messages(stage);
  }

  /** Creates the queues, and the bucket and table of the registers. */
  async prepare(): Promise<void> {
    const { stage } = this;
    await insist(stage, SQS, 0, (actor) =>
      actor.call({ kind: 'prepare' }, (client) => this.messages.prepare(client)),
    );
    for (const driver of [driverOf(FILES, 's3', REGISTER_SPACE), driverOf(ROWS, 'postgres', REGISTER_SPACE)])
      await insist(stage, driver, 0, (actor) => actor.call({ kind: 'prepare' }, prepare));
  }

  employ(place: number): void {
    const { stage, messages } = this;
    messages.employSender(new Actor(stage, SQS, { place }));
    messages.employOrderedSender(new Actor(stage, SQS, { place }));
    messages.employConsumer(new Actor(stage, SQS, { place }));
    for (const readShare of [1, 0.3]) {
      this.files.employ(new Actor(stage, S3, { place }), S3_CALLS, readShare);
      this.rows.employ(new Actor(stage, POSTGRES, { place }), POSTGRES_CALLS, readShare);
    }
    for (const items of this.items) items.employ(new Actor(stage, items.driver, { place }));
  }

  /** Adds the clients that need cluster version 5, at every member. Call it after `employ`. */
  employOfVersion5(): void {
    const { stage } = this;
    for (const items of [
      new Items(JOBS, 'sqs'),
      new Items(PUBLISHES, 'sqs'),
      new Items(UPLOAD_EVENTS, 's3'),
    ]) {
      this.items.push(items);
      for (const place of stage.options.addresses().keys())
        items.employ(new Actor(stage, items.driver, { place }));
    }
  }

  async audit(place: number): Promise<void> {
    await Promise.all(
      this.items.map((items) => insist(this.stage, items.driver, place, (actor) => items.audit(actor))),
    );
  }

  /** For the end of a run, when the clients have stopped. */
  async readBack(): Promise<void> {
    const { stage } = this;
    await insist(stage, S3, 0, (actor) => this.files.judgeRest(actor, S3_CALLS));
    await insist(stage, POSTGRES, 0, (actor) => this.rows.judgeRest(actor, POSTGRES_CALLS));
    for (const place of stage.options.addresses().keys()) await this.audit(place);
    await insist(stage, SQS, 0, (actor) => this.messages.drain(actor));
  }
}
