/** Reads and writes the registers of one group, one operation at a time, at any member that serves it. */
import { type CommandResult, MEMBER_CALLER, type RangeResult } from '@synod/coordination';
import type { CoordinationService, ServiceFailure } from '@synod/coordination/service/service-api.ts';
import type { SeededRandom } from '../random/seeded-random.ts';
import type { World } from '../run/world.ts';
import { CommandMaker } from '../workload/commands.ts';
import { Registers } from '../workload/registers.ts';
import type { HostingMember } from './hosting-member.ts';

export interface GroupClientParts {
  readonly name: string;
  readonly number: number;
  readonly world: World;
  readonly hosts: readonly HostingMember[];
  readonly random: SeededRandom;
}

const PAUSE_MS_MAX = 600;
/** A member that has crashed never answers. */
const PATIENCE_MS = 3_000;

export class GroupClient {
  readonly registers: Registers;
  answers = 0;
  /** Whether an operation has begun that the history does not have yet. */
  isWaiting = false;
  isStopped = false;
  private readonly parts: GroupClientParts;
  private readonly maker: CommandMaker;

  constructor(parts: GroupClientParts) {
    const { number, world, random } = parts;
    this.parts = parts;
    this.maker = new CommandMaker(random, world.mix, number);
    this.registers = new Registers(number, random, this.maker);
  }

  start(): void {
    const { world, random } = this.parts;
    world.queue.after(random.skewed(1, PAUSE_MS_MAX), () => this.act());
  }

  private act(): void {
    const { name, hosts, random } = this.parts;
    if (this.isStopped) return;
    const serving = hosts.filter(
      ({ copies, isPaused }) => !isPaused && copies.get(name)?.phase === 'serving',
    );
    const service = random.pick(serving)?.copies.get(name)?.member?.service;
    if (service === undefined) this.start();
    else this.ask(service);
  }

  private ask(service: CoordinationService): void {
    const { world } = this.parts;
    const { registers, maker } = this;
    const operation = registers.begin(world.queue.nowMs);
    let isOver = false;
    const complete = (result?: CommandResult | RangeResult | ServiceFailure): void => {
      if (isOver) return;
      isOver = true;
      this.isWaiting = false;
      const answer = result?.kind === 'serviceFailure' ? undefined : result;
      if (answer !== undefined) this.answers++;
      registers.ended(operation, world.queue.nowMs, answer);
      this.start();
    };
    this.isWaiting = true;
    world.queue.after(PATIENCE_MS, () => complete());
    if (operation.call.kind === 'read')
      service.range(maker.wholeQuery(operation.span), true, { complete }, MEMBER_CALLER);
    else service.submit(registers.commandOf(operation), { complete }, MEMBER_CALLER);
  }
}
