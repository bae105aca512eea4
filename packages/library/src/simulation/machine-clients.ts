/** The clients of a run. They submit and ask at any member, repeat ids, and check each answer against the ledger. */

import { InvalidError, SynodError } from '@synod/sdk/errors.ts';
import type { SeededRandom } from '@synod/simulator/random/seeded-random.ts';
import type { AnyMachine } from '../machine/application.ts';
import type { MachineMember } from '../machine-member.ts';
import type { NumberedCommand } from './command-ledger.ts';
import { differenceBetween, type KeptValue, keep, keepError, messageOf } from './kept-values.ts';
import { CAUSES } from './likely-causes.ts';
import { type HostParts, type MachineHost, MEMBER_ENDED } from './machine-host.ts';
import { LIBRARY_FAULT } from './machine-world.ts';
import { withGlobals } from './own-globals.ts';
import { COMMAND_FAILED } from './watched-machine.ts';

const PAUSE_MS_MAX = 400;
const RETRY_MS_MAX = 2_000;
const PASSING_ERRORS: ReadonlySet<string> = new Set(['OUTCOME_UNKNOWN', 'TIMEOUT', 'CLOSED']);

export class MachineClients {
  isPaused = false;
  /** Commands whose clients have not finished. */
  pendingCount = 0;
  /** Why the latest call got no answer. */
  lastObstacle = 'none';
  /** The highest position that any client has been told of. Monotonic. */
  private acknowledged = 0;
  private readonly around: HostParts;
  private readonly newest: AnyMachine;
  private readonly random: SeededRandom;
  private readonly commandRandom: SeededRandom;

  /** @param newest a machine of the last release, which knows the version that each command needs */
  constructor(around: HostParts, newest: AnyMachine) {
    this.around = around;
    this.newest = newest;
    this.random = around.world.randomFor('clients');
    this.commandRandom = around.world.randomFor('commands');
  }

  async setUp(command: unknown): Promise<void> {
    const { world, ledger } = this.around;
    const position = ledger.lines.length;
    await this.submit(command, 1);
    const line = ledger.lines[position];
    if (line?.result.kind === 'value') return;
    world.fail({
      what: `A command of \`setup\` failed: ${line?.result.text ?? 'it needs a later version.'}`,
      at: line ?? { command },
      causes: ['The first release must accept these commands, in their order.'],
    });
  }

  /** Never resolves. */
  async work(): Promise<void> {
    const { random } = this;
    const { world, hosts } = this.around;
    for (;;) {
      await world.sleep(random.between(0, PAUSE_MS_MAX));
      if (this.isPaused) continue;
      for (let burst = random.pick([1, 1, 1, 4]); burst > 0; burst--)
        world.spawn(this.submit(this.nextCommand(), random.pick([0, 1, 1, 2])));
      if (random.chance(0.4)) world.spawn(this.ask(random.pick(hosts)));
    }
  }

  nextCommand(): unknown {
    const { world } = this.around;
    const random = this.commandRandom;
    const globals = { nowMs: () => world.dateMs, random: () => random.next() };
    return withGlobals(globals, () => world.plan.command(random));
  }

  /** @param answers how often the client wants the result, as if the earlier answers were lost. 0: one attempt, without an id */
  async submit(command: unknown, answers: number, hosts = this.around.hosts): Promise<void> {
    const { world, ledger } = this.around;
    if (command === undefined || command instanceof Promise)
      throw new InvalidError(`A command is ${command}`, 'Let `command` return the command itself.');
    const numbered = { number: ledger.submitted.push(command) - 1, command };
    const needed = this.newest.versionNeeded?.(command) ?? 1;
    this.pendingCount++;
    for (let left = answers; ; world.counts.retries++) {
      const host = this.random.pick(hosts);
      // A release does not submit the commands of a later one.
      if ((host.life?.watched.machineVersion ?? needed) < Math.min(needed, this.newest.machineVersion ?? 1))
        break;
      if (await this.attempt(host, numbered, answers === 0 ? undefined : `id ${numbered.number}`)) left--;
      if (left <= 0) break;
      await world.sleep(this.random.skewed(10, RETRY_MS_MAX));
    }
    this.pendingCount--;
  }

  /** @returns whether the member answered */
  async ask(host: MachineHost): Promise<boolean> {
    const { world, ledger } = this.around;
    const before = this.acknowledged;
    try {
      const position = (await host.call((member) => member.ask(undefined))) as number;
      this.acknowledged = Math.max(this.acknowledged, position);
      if (position < before)
        world.fail({
          what: `${host.name} answered a query without an acknowledged command.`,
          at: ledger.lines[before - 1],
          causes: [LIBRARY_FAULT],
        });
      return true;
    } catch (error) {
      if (!this.isPassing(host, error))
        world.fail({
          what: `\`ask\` failed at ${host.name}: ${messageOf(error)}`,
          causes: [LIBRARY_FAULT],
          error,
        });
      return false;
    }
  }

  /** @returns false if the outcome is unknown */
  private async attempt(
    host: MachineHost,
    numbered: NumberedCommand,
    id: string | undefined,
  ): Promise<boolean> {
    const { world, ledger } = this.around;
    try {
      const submit = async (member: MachineMember) =>
        keep(await member.submit(numbered, { id }), member.state.application.classes);
      this.check(host, numbered, await host.call(submit));
    } catch (error) {
      const message = messageOf(error);
      if (message === COMMAND_FAILED) this.check(host, numbered, keepError(error));
      else if (message.includes('its result is gone'))
        this.check(host, numbered, id === undefined || ledger.mayLackResults ? undefined : keep(message));
      else if (this.isPassing(host, error)) return false;
      else if (!this.awaitsUpgrade(message))
        world.fail({
          what: `\`submit\` failed at ${host.name} before the machine got the command: ${message}`,
          at: numbered,
          causes: [
            'The command is not data, or `commandCodec` or `versionNeeded` cannot handle it.',
            ...(world.plan.factories.length > 1 ? [CAUSES.releases] : []),
          ],
          error,
        });
    }
    return true;
  }

  private awaitsUpgrade(message: string): boolean {
    return (
      this.around.world.plan.factories.length > 1 && message.includes('The command needs `machineVersion`')
    );
  }

  private isPassing(host: MachineHost, error: unknown): boolean {
    this.lastObstacle = `${host.name}: ${messageOf(error)}`;
    return error instanceof SynodError ? PASSING_ERRORS.has(error.code) : messageOf(error) === MEMBER_ENDED;
  }

  /** @param result undefined if the client was only told that the command took effect */
  private check(host: MachineHost, numbered: NumberedCommand, result: KeptValue | undefined): void {
    if (!host.isCompared) return;
    const { world, ledger } = this.around;
    const position = ledger.positions.get(numbered.number) ?? 0;
    const line = ledger.lines[position - 1];
    this.acknowledged = Math.max(this.acknowledged, position);
    const difference = line && result && differenceBetween(line.result, result);
    if (line === undefined)
      world.fail({
        what: `${host.name} acknowledged a command that no machine applied.`,
        at: numbered,
        causes: [LIBRARY_FAULT],
      });
    else if (difference !== undefined)
      world.fail({
        what: `A client of ${host.name} did not get the first result of its command${difference.where}.`,
        at: line,
        details: [`the machine: ${difference.one}`, `the client: ${difference.other}`],
        causes: [LIBRARY_FAULT],
      });
  }
}
