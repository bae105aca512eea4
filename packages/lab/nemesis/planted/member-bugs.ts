/** Planted bugs for `--everything`. Each patches a class of a real member, which it loads only then. */
import type { QueueCommand } from '@synod/coordination/queues/queue-commands.ts';
import type { PublishedForm } from '@synod/coordination/topics/topic-commands.ts';
import { ITEM_SPACE } from '../workload/workload.ts';

interface MemberBug {
  readonly faults: string;
  plant(): Promise<void>;
}

export const MEMBER_BUGS: Readonly<Record<string, MemberBug>> = {
  'health-always-yes': {
    faults: 'destroy',
    async plant() {
      const { HealthService } = await import('../../../server/src/services/health/health-service.ts');
      const prototype = HealthService.prototype as unknown as { judge(without: string[]): Promise<object> };
      const { judge } = prototype;
      prototype.judge = async function (without) {
        if (without.length === 0) return judge.call(this, without);
        return { version: 1, isOk: true, without, findings: [], spare: 0, groups: [] };
      };
    },
  },
  'message-lost': misreading((command) =>
    command.kind === 'adopt'
      ? {
          ...command,
          letters: command.letters.map(({ sequence, letter }) => ({
            sequence,
            letter: sequence % 3 === 0 ? { ...letter, queue: 2 ** 30 } : letter,
          })),
        }
      : command,
  ),
  'message-kept': misreading((command) =>
    command.kind === 'settle'
      ? { ...command, receipts: command.receipts.map((receipt) => ({ ...receipt, number: 2 ** 30 })) }
      : command,
  ),
  'message-doubled': misreading((command) =>
    command.kind === 'send'
      ? { ...command, messages: command.messages.map((one) => ({ ...one, deduplication: '' })) }
      : command,
  ),
  'message-not-hidden': misreading((command) =>
    command.kind === 'take' ? { ...command, hiddenMs: 0 } : command,
  ),
  'message-overtakes': misreading((command) =>
    command.kind === 'configure'
      ? { ...command, settings: { ...command.settings, isOrdered: false } }
      : command,
  ),
  'job-doubled': misreading((command) =>
    command.kind === 'sendJob' && Buffer.from(command.message.content).includes(' again')
      ? { ...command, id: `${command.id}+` }
      : command,
  ),
  'result-lost': misreading((command) => (command.kind === 'finish' ? { ...command, result: '' } : command)),
  'copy-lost': misdirecting('copies', (to) => to.slice(1)),
  'copy-doubled': misdirecting('copies', (to) => [...to, ...to.slice(1)]),
  'event-lost': misdirecting('events', () => []),
  'event-doubled': misdirecting('events', (to) => [...to, ...to]),
  'file-lost': forgetting('put'),
  'file-kept': forgetting('remove'),
  'file-read-stale': {
    faults: 'partition,delay',
    async plant() {
      const { prototype } = (await import('@synod/coordination/files/file-service.ts')).FileService;
      prototype.ask = prototype.peek;
    },
  },
  'row-lost': rewriting(`INSERT INTO ${ITEM_SPACE} VALUES ($1, $2)`, 'SELECT $1::text, $2::text'),
  'row-kept': rewriting(`DELETE FROM ${ITEM_SPACE} WHERE name = $1`, 'SELECT $1::text'),
  'row-answered-without-quorum': {
    faults: 'partition,kill',
    async plant() {
      const { AnswerGate } = await import('../../../server/src/capabilities/postgres/replication/gate.ts');
      const { holdAnswer } = AnswerGate.prototype;
      AnswerGate.prototype.holdAnswer = function (verdict, since) {
        holdAnswer.call(this, () => {}, since);
        verdict(true);
      };
    },
  },
};

/** All members apply another command of queues than the one in the log. */
function misreading(misread: (command: QueueCommand) => QueueCommand): MemberBug {
  return {
    faults: 'none',
    async plant() {
      const { prototype } = (await import('@synod/coordination/queues/queues.ts')).Queues;
      const { apply } = prototype;
      prototype.apply = function (entry, command) {
        return apply.call(this, entry, misread(command));
      };
    },
  };
}

/** All members put the copies or the events of items into other queues than the log names. */
function misdirecting(
  what: 'copies' | 'events',
  misdirect: (to: PublishedForm['to']) => PublishedForm['to'],
): MemberBug {
  const misread = (form: PublishedForm): PublishedForm =>
    Buffer.from(form.content).includes('item-') ? { ...form, to: misdirect(form.to) } : form;
  return {
    faults: 'none',
    async plant() {
      const { prototype } = (await import('@synod/coordination/topics/topics-module.ts')).Topics;
      const { apply } = prototype;
      prototype.apply = function (entry, command) {
        const messages = command.messages.map((one) => ({ ...one, forms: one.forms.map(misread) }));
        const isHit = what === (command.stream === '' ? 'copies' : 'events');
        return apply.call(this, entry, isHit ? { ...command, messages } : command);
      };
    },
  };
}

/** Every second change of this kind to an item gets the answer of the one before, and is not made. */
function forgetting(forgotten: 'put' | 'remove'): MemberBug {
  return {
    faults: 'none',
    async plant() {
      const { prototype } = (await import('@synod/coordination/files/file-service.ts')).FileService;
      const { change } = prototype;
      let last: Promise<unknown> | undefined;
      prototype.change = function (kind, input) {
        const make = () => change.call(this, kind, input);
        if (kind !== forgotten || (input as { bucket: string }).bucket !== ITEM_SPACE) return make() as never;
        const answer = last ?? make();
        last = last === undefined ? answer : undefined;
        return answer as never;
      };
    },
  };
}

/** PostgreSQL gets the harmless statement in place of half of the others. */
function rewriting(statement: string, harmless: string): MemberBug {
  return {
    faults: 'none',
    async plant() {
      const { GatedStream } = await import(
        '../../../server/src/capabilities/postgres/replication/gated-stream.ts'
      );
      const { _write: write } = GatedStream.prototype;
      GatedStream.prototype._write = function (chunk, encoding, done) {
        const at = chunk.indexOf(statement);
        if (at >= 0 && Math.random() < 0.5) chunk.write(harmless.padEnd(statement.length), at);
        write.call(this, chunk, encoding, done);
      };
    },
  };
}
