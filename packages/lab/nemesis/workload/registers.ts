/**
 * Clients contend for a few keys, and never write a value twice. After a fixed number of operations a key is retired, read once
 * more and judged. So memory and searches stay small, and a violation shows within seconds.
 */
import type { Call, HistoryOperation, Return } from '@synod/simulator/linearizability/history.ts';
import { judgeRegister } from '../verdict/register-rule.ts';
import type { Actor } from './actor.ts';
import { type Found, MISSING, type RegisterAnswer, type RegisterCalls } from './register-calls.ts';

export const REGISTER_PREFIX = 'register/';
const OPERATIONS_PER_KEY = 200;
/** An unanswered delete cannot be left out of the search, so there are few. */
const DELETES_PER_KEY = 2;
/** The search is exponential in the number of operations that overlap. */
const UNDER_WAY_MAX = 8;

interface Register {
  readonly key: string;
  readonly history: HistoryOperation[];
  operationsLeft: number;
  deletesLeft: number;
  underWay: number;
  lastFound: Found;
}

export class Registers {
  /** What the last read of each judged key found. */
  readonly judged = new Map<string, Found>();
  private readonly prefix: string;
  private readonly unjudged = new Set<Register>();
  private created = 0;

  constructor(prefix: string) {
    this.prefix = prefix;
  }

  /** A client that only reads is never held up by a write, so it keeps asking a leader that was deposed. */
  employ<Client>(actor: Actor<Client>, calls: RegisterCalls<Client>, readShare: number): void {
    actor.repeat('registers', async (worked) => {
      await actor.stage.turn();
      await actor.connect();
      const all = [...this.unjudged];
      const retired = all.find(({ operationsLeft, underWay }) => operationsLeft === 0 && underWay === 0);
      if (retired !== undefined) return await this.judge(actor, calls, retired);
      const open = all.filter(
        ({ operationsLeft, underWay }) => operationsLeft > 0 && underWay < UNDER_WAY_MAX,
      );
      const register = open.length < 2 ? this.create() : actor.random.pick(open);
      register.operationsLeft--;
      await (actor.random.chance(readShare) ? read : change)(actor, calls, register);
      worked();
    });
  }

  /** For the end of a run, when the other clients have stopped. */
  async judgeRest<Client>(actor: Actor<Client>, calls: RegisterCalls<Client>): Promise<void> {
    for (const register of this.unjudged) await this.judge(actor, calls, register);
  }

  private async judge<Client>(
    actor: Actor<Client>,
    calls: RegisterCalls<Client>,
    register: Register,
  ): Promise<void> {
    await read(actor, calls, register);
    if (!this.unjudged.delete(register)) return;
    this.judged.set(register.key, register.lastFound);
    judgeRegister(actor.stage.findings, register.history);
  }

  private create(): Register {
    const key = `${this.prefix}${++this.created}`;
    const register = {
      key,
      history: [],
      operationsLeft: OPERATIONS_PER_KEY,
      deletesLeft: DELETES_PER_KEY,
      underWay: 0,
      lastFound: MISSING,
    };
    this.unjudged.add(register);
    return register;
  }
}

function read<Client>(actor: Actor<Client>, calls: RegisterCalls<Client>, register: Register): Promise<void> {
  return perform(actor, register, { kind: 'read' }, (client) => calls.read(client, register.key));
}

function change<Client>(
  actor: Actor<Client>,
  calls: RegisterCalls<Client>,
  register: Register,
): Promise<void> {
  const { key, lastFound } = register;
  if (calls.delete !== undefined && actor.random.chance(0.03) && register.deletesLeft-- > 0)
    return perform(actor, register, { kind: 'delete' }, (client) => calls.delete!(client, key));
  const value = `v${actor.stage.uniqueNumber()}`;
  if (actor.random.chance(0.5))
    return perform(actor, register, { kind: 'write', value }, (client) => calls.write(client, key, value));
  const call = { kind: 'compareAndSet', expected: lastFound.value, value } as const;
  return perform(actor, register, call, (client) => calls.swap(client, key, lastFound, value));
}

async function perform<Client>(
  actor: Actor<Client>,
  register: Register,
  call: Call,
  send: (client: Client) => Promise<RegisterAnswer>,
): Promise<void> {
  const { key, history } = register;
  const { revisions, log } = actor.stage;
  const checkRevision = revisions.begin(actor.name);
  const begun = { client: actor.id, key, calledAt: performance.now() };
  const note = (made: Call, result: Return | undefined): void =>
    void history.push({ ...begun, call: made, result, returnedAt: performance.now() });
  register.underWay++;
  try {
    const { isRefused, found, revision } = await actor.call({ key, ...call }, send);
    if (found !== undefined) {
      register.lastFound = found;
      note({ kind: 'read' }, { kind: 'value', value: found.value });
      if (call.kind === 'compareAndSet' && call.expected === found.value)
        actor.stage.findings.violate(
          'linearizable',
          `${actor.name} was refused a swap of ${key}, which held the expected ${found.value}`,
        );
    } else if (!isRefused)
      note(call, call.kind === 'compareAndSet' ? { kind: 'swapped', succeeded: true } : { kind: 'done' });
    if (revision === undefined) return;
    checkRevision(revision);
    const { value } = found ?? ('value' in call ? call : MISSING);
    log.expectValue(actor.name, { key, value, revision });
  } catch (error) {
    note(call, undefined);
    throw error;
  } finally {
    register.underWay--;
  }
}
