/** The steps that workloads are made of. Notes every answer that a client gets. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { TableMessage } from '@synod/client/test/wire/table-codec.ts';
import { SeededRandom } from '../harness/seeded-random.ts';
import { ignoreUnavailable, type Member, RETRY_MS, untilAvailable } from './members.ts';
import type { Acknowledgement, KeyChanges, Note } from './recording.ts';
import { tapReplicas } from './taps.ts';

const KEYS = 12;
/** Within a sector, across sectors, and on a page of its own in the store. */
const VALUE_BYTES = [10, 10, 10, 10, 100, 100, 600, 600, 2500];
/** Numbers of etcd's API. */
const COMPARE_VALUE = 3n;
const GREATER = 1n;

export class Driver {
  readonly members: readonly Member[];
  readonly random: SeededRandom;
  /** Its replica exchanges no messages with the others. */
  cutOff: Member | undefined;
  private readonly note: (what: Note) => void;
  private transactions = 0;
  /** The highest one that a client was told. */
  private revision = 0;

  constructor(members: readonly Member[], seed: number, note: (what: Note) => void) {
    this.members = members;
    this.random = new SeededRandom(seed);
    this.note = note;
    tapReplicas(note, (member) => member === this.cutOff?.config.memberId);
  }

  /** Puts and deletes keys. Writers that run at the same time need different names. */
  async write(member: Member, writer: string, count: number, valueBytes = VALUE_BYTES): Promise<void> {
    const { random } = this;
    for (let done = 0; done < count; done++) {
      const id = `${++this.transactions};`.padStart(6, '0');
      const value = id.padEnd(random.pick(valueBytes), id);
      const deletion = random.chance(0.3) ? { [`k${random.below(KEYS)}`]: null } : {};
      await this.transact(member, writer, { ...deletion, [`k${random.below(KEYS)}`]: value, [writer]: id });
    }
  }

  async compact(member: Member): Promise<void> {
    const revision = this.revision - this.random.below(3);
    const request = { revision: BigInt(revision), physical: this.random.chance(0.5) };
    if (await member.client.call('KV', 'Compact', request).catch(ignoreUnavailable))
      this.acknowledge(member, { kind: 'compaction', revision });
  }

  async defragment(member: Member): Promise<void> {
    await member.client.call('Maintenance', 'Defragment', {});
  }

  async leader(): Promise<Member> {
    for (; ; await sleep(RETRY_MS))
      for (const member of this.members)
        if ((await member.client.status())['leader'] === BigInt(`0x${member.config.memberId}`)) return member;
  }

  /** The writer's own key makes a retry safe, and tells the revision of an attempt whose answer was lost. */
  private async transact(member: Member, writer: string, changes: KeyChanges): Promise<void> {
    const key = Buffer.from(writer);
    const operations = Object.entries(changes).map(
      ([name, value]): TableMessage =>
        value === null
          ? { request_delete_range: { key: Buffer.from(name) } }
          : { request_put: { key: Buffer.from(name), value: Buffer.from(value) } },
    );
    const read = { request_range: { key } };
    // Without its last character, an id sorts between the previous id and itself.
    const isDone = {
      key,
      target: COMPARE_VALUE,
      result: GREATER,
      value: Buffer.from(changes[writer]!.slice(0, -1)),
    };
    const request = { compare: [isDone], success: [read], failure: [...operations, read] };
    const answer = await untilAvailable(() => member.client.call('KV', 'Txn', request));
    const { kvs } = (answer['responses'] as TableMessage[]).at(-1)!['response_range'] as TableMessage;
    const revision = Number((kvs as TableMessage[])[0]!['mod_revision']);
    this.acknowledge(member, { kind: 'revision', revision });
    this.note({ kind: 'answered', revision, changes });
    this.revision = Math.max(this.revision, revision);
  }

  private acknowledge({ config }: Member, what: Acknowledgement): void {
    this.note({ kind: 'acknowledged', member: config.memberId, what });
  }
}
