/** A watch stream that keeps every response. It never resumes or filters, so it hides no fault of the server. */
import type { EtcdClient, EtcdStream } from '@synod/client/etcd-client.ts';
import type { Message } from '@synod/client/etcd-messages.ts';
import { RPC } from '@synod/client/rpc.ts';
import { until } from '@synod/network/test/until.ts';
import { prefixEnd } from '../grpc/key-value.ts';

type Response = Message<'etcdserverpb.WatchResponse'>;
type Stream = EtcdStream<Message<'etcdserverpb.WatchRequest'>>;

export class WatchLog {
  readonly stream: Stream;
  readonly responses: readonly Response[];

  private constructor(stream: Stream, responses: readonly Response[]) {
    this.stream = stream;
    this.responses = responses;
  }

  /** Resolves when all `count` watches of the prefix are created. */
  static async open(
    client: EtcdClient,
    prefix: string,
    { from = 0, count = 1, asksProgress = false } = {},
  ): Promise<WatchLog> {
    const responses: Response[] = [];
    const stream = await client.stream(RPC.watch, {
      onMessage: (response) => responses.push(response),
      onEnd() {},
    });
    for (let made = 0; made < count; made++)
      stream.send({ create_request: { key: prefix, range_end: prefixEnd(prefix), start_revision: from } });
    if (asksProgress) stream.send({ progress_request: {} });
    await until('the watches are created', () => responses.filter(({ created }) => created).length === count);
    return new WatchLog(stream, responses);
  }

  /** Waits for an event of this revision. @returns the revision of each event */
  async revisionsUpTo(last: number): Promise<number[]> {
    await until(`the watch has revision ${last}`, () => revisionsIn(this.responses).includes(last));
    return revisionsIn(this.responses);
  }
}

export function revisionsIn(responses: readonly Response[]): number[] {
  return responses.flatMap(({ events }) => events.map(({ kv }) => kv!.mod_revision));
}

export function isProgress({ created, canceled, events }: Response): boolean {
  return !created && !canceled && events.length === 0;
}
