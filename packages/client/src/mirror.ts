/**
 * Copies the keys under a prefix to another cluster, and then every change. There is a single writer that keeps the
 * order, so a write whose outcome is unknown can be repeated, and restarts of either cluster only cause a delay.
 */
import { STATUS } from '@synod/network/grpc/status.ts';
import { CallFailure } from './call-failure.ts';
import type { EtcdClient } from './etcd-client.ts';
import {
  EVENT_DELETE,
  type Event,
  type KeyValue,
  type RangeRequest,
  type RangeResponse,
  type RequestOperation,
} from './etcd-messages.ts';
import { MIRROR_BATCH_BYTES, MIRROR_PAGE_RECORDS } from './limits.ts';
import { answerAtLast } from './patience.ts';
import type { PartialMessage } from './protobuf/message-type.ts';
import { RPC } from './rpc.ts';
import { ResumingWatcher } from './watcher.ts';

type Side = 'source' | 'destination';

export interface MirrorOptions {
  /** Keys have one character for each byte. */
  readonly range: { readonly key: string; readonly range_end: string };
  /** 0: copies the existing keys first. */
  readonly fromRevision: number;
  readonly operationsMax: number;
  /** Returns the name of a key at the destination. */
  readonly rename: (key: string) => string;
  /** Hears once of each read or write that has to be repeated, and again when that has succeeded. */
  readonly onWait: (side: Side, failure: CallFailure | undefined) => void;
}

/** Yields the number of keys that each step wrote, until stopped. @throws CallFailure */
export async function* mirror(
  source: EtcdClient,
  destination: EtcdClient,
  options: MirrorOptions,
  stop: AbortSignal,
): AsyncGenerator<number> {
  const patiently = async <Answer>(side: Side, ask: () => Promise<Answer>): Promise<Answer | undefined> => {
    let hasFailed = false;
    const answer = await answerAtLast({ source, destination }[side], ask, stop, (failure) => {
      if (!hasFailed) options.onWait(side, failure);
      hasFailed = true;
    });
    if (hasFailed && answer !== undefined) options.onWait(side, undefined);
    return answer;
  };
  const write = async (operations: readonly Write[]): Promise<void> => {
    const again = { ...RPC.transaction, isRepeatable: true };
    await patiently('destination', () => destination.call(again, { success: operations }));
  };
  let revision = options.fromRevision;
  if (revision === 0) {
    let key: string | undefined = options.range.key;
    while (key !== undefined && !stop.aborted) {
      const request: Partial<RangeRequest> = {
        ...options.range,
        key,
        revision,
        limit: MIRROR_PAGE_RECORDS,
      };
      const page: RangeResponse | undefined = await patiently('source', () =>
        source.call(RPC.range, request),
      );
      if (page === undefined) return;
      // All pages are read at the revision of the first one.
      revision ||= page.header?.revision ?? 0;
      for (const batch of batches(
        page.kvs.map((record) => putOf(record, options)),
        options,
      )) {
        await write(batch);
        yield batch.length;
      }
      key = page.more ? `${page.kvs.at(-1)!.key}\0` : undefined;
    }
    revision++;
  }
  const watcher = new ResumingWatcher(
    source,
    { ...options.range, start_revision: revision },
    { isPatient: true },
  );
  watcher.closeAt(stop);
  for await (const { canceled, cancel_reason, compact_revision, events } of watcher.answers()) {
    if (canceled) throw ended(compact_revision, cancel_reason, options);
    for (const change of revisionsOf(events))
      for (const batch of batches(
        change.map((event) => operationOf(event, options)),
        options,
      )) {
        await write(batch);
        yield batch.length;
      }
  }
}

function putOf({ key, value }: KeyValue, { rename }: MirrorOptions): Write {
  return { request_put: { key: rename(key), value } };
}

function operationOf({ type, kv }: Event, options: MirrorOptions): Write {
  if (type !== EVENT_DELETE) return putOf(kv!, options);
  return { request_delete_range: { key: options.rename(kv!.key) } };
}

type Write = PartialMessage<RequestOperation>;

/** Groups events by revision: changes of one transaction are written in one transaction. */
function revisionsOf(events: readonly Event[]): Event[][] {
  const revisions: Event[][] = [];
  for (const event of events) {
    const last = revisions.at(-1);
    if (last?.[0]?.kv?.mod_revision === event.kv?.mod_revision) last!.push(event);
    else revisions.push([event]);
  }
  return revisions;
}

/** Splits operations by the limits on the operations and bytes of a transaction. */
function* batches(operations: readonly Write[], { operationsMax }: MirrorOptions): Generator<Write[]> {
  let batch: Write[] = [];
  let bytes = 0;
  for (const operation of operations) {
    const { key = '', value = '' } = operation.request_put ?? {};
    const size = key.length + value.length;
    if (batch.length === operationsMax || (batch.length > 0 && bytes + size > MIRROR_BATCH_BYTES)) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(operation);
    bytes += size;
  }
  if (batch.length > 0) yield batch;
}

function ended(compactRevision: number, reason: string, { fromRevision }: MirrorOptions): CallFailure {
  const text =
    compactRevision > 0
      ? `changes up to revision ${compactRevision} were compacted before they were copied: delete the copied keys at the destination, and start again${fromRevision > 0 ? ' without --rev' : ''}`
      : `the source ended the watch: ${reason}`;
  return new CallFailure('call', { code: STATUS.outOfRange, text });
}
