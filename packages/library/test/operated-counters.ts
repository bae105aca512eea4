/** Opens counters for the tests of operations, and closes them when the test ends. */
import type { TestContext } from 'node:test';
import { until } from '@synod/network/test/until.ts';
import {
  type ReplicatedMachine,
  type ReplicatedState,
  type ReplicationOptions,
  replicate,
} from '../src/replicate.ts';
import { type Change, counter, optionsOf } from './counter.ts';

export type CounterMachine = ReplicatedMachine<Change, number, 'value' | 'changes', number>;
export type Counter = ReplicatedState<Change, number, 'value' | 'changes', number>;

export async function counters(context: TestContext, protocol: 'raft' | 'paxos', size: number) {
  const opened: Counter[] = [];
  // Before the directories are removed.
  context.after(() => closeAll(opened));
  const lines: string[] = [];
  const keep = (line: string): void => void lines.push(line);
  const openWith = async (machine: CounterMachine, options: ReplicationOptions): Promise<Counter> => {
    const member = await replicate(machine, {
      logger: { info: keep, warn: keep, error: keep },
      ...options,
    });
    opened.push(member);
    return member;
  };
  return {
    openWith,
    open: (options: ReplicationOptions) => openWith(counter(), options),
    lines,
    /** The first `size` of them exist. */
    options: (await optionsOf(context, protocol, size)) as [
      ReplicationOptions,
      ReplicationOptions,
      ReplicationOptions,
    ],
    logged: (pattern: RegExp) =>
      until(`a line like ${pattern}`, () => lines.find((line) => pattern.test(line))),
  };
}

export async function closeAll(members: readonly Counter[]): Promise<void> {
  await Promise.all(members.map((member) => member.close()));
}

/** As the only founder. */
export function alone(options: ReplicationOptions): ReplicationOptions {
  return { ...options, peers: { [options.name]: addressIn(options) } };
}

export function addressIn({ name, peers }: ReplicationOptions): string {
  return peers[name]!;
}
