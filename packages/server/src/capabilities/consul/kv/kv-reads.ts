/** GET /v1/kv: single keys, all keys below a prefix, and their names. */

import { type Key, type KeyRecord, type KeySpan, MEMBER_CALLER } from '@synod/coordination';
import type { Batches } from '@synod/coordination/batches/batches.ts';
import { batchesModule } from '@synod/coordination/batches/batches-module.ts';
import type { WaitingReader } from '@synod/coordination/recipes/blocking-read.ts';
import type { KeyWaits } from '@synod/coordination/recipes/key-waits.ts';
import { RANGE_RESTARTS_MAX } from '@synod/coordination/recipes/limits.ts';
import { PageFailure, PageReader, pagesOfMember } from '@synod/coordination/recipes/range-reading.ts';
import { JSON_TYPE } from '@synod/network/http1/text-answers.ts';
import { PART_BYTES, SMALL_BYTES } from '../../../base/admission/limits.ts';
import type { AnswerSteps } from '../../../base/admission/long-answers.ts';
import { type ConsulAnswer, empty, type IndexedAnswer, json } from '../calls/answer.ts';
import { type ConsulCall, readModule } from '../calls/consul-call.ts';
import { serviceError } from '../calls/consul-error.ts';
import { toJson } from '../calls/json.ts';
import { RECORDS_A_STEP } from '../calls/limits.ts';
import { type ListSteps, longJson } from '../calls/long-json.ts';
import { wantsPretty } from '../calls/query-options.ts';
import { refusalError } from '../calls/refusal-error.ts';
import { endOf, type KvNames } from './kv-names.ts';
import { kvPair } from './kv-pair.ts';

type Shown = 'records' | 'names';

interface Listing {
  readonly start: string;
  readonly spans: readonly KeySpan[];
  readonly shows: Shown;
}

/** The state of which a list is made. */
interface Moment {
  readonly batches: Batches;
  readonly pages: PageReader;
  readonly index: number;
}

export class KvReads {
  private readonly names: KvNames;
  private readonly waits: KeyWaits;

  constructor(names: KvNames, waits: KeyWaits) {
    this.names = names;
    this.waits = waits;
  }

  get(call: ConsulCall): Promise<ConsulAnswer> {
    const { query } = call;
    const name = call.parameters['key']!;
    if (query.has('keys')) return this.list(call, name, 'names');
    return query.has('recurse') ? this.list(call, name, 'records') : this.find(call, name);
  }

  /** No request keeps a large value while it waits. All that found the same version share one answer. */
  private async find(call: ConsulCall, name: string): Promise<ConsulAnswer> {
    const { service, options, query, work } = call;
    const key = this.names.keyOf(name);
    let largeIndex: number | undefined;
    const look = (batches: Batches, bytesMax = SMALL_BYTES): IndexedAnswer => {
      if (!readerOf(batches, call)(key)) throw refusalError('permissionDenied');
      const record = batches.keys.recordOf(key);
      largeIndex = record && record.value.length > bytesMax ? record.modRevision : undefined;
      if (record === undefined) return empty({ status: 404, index: batches.keys.revision });
      if (largeIndex !== undefined) return empty({ index: largeIndex });
      return query.has('raw') ? raw(record) : json([kvPair(name, record)], { index: record.modRevision });
    };
    const read = (bytesMax?: number) =>
      readModule(service, batchesModule, false, (batches) => look(batches, bytesMax));
    let answer: ConsulAnswer | undefined;
    if (options.index > 0) answer = await this.block(call, [{ from: key, to: undefined }], read);
    else {
      // A quorum round ends for many reads at once.
      await readModule(service, batchesModule, options.mode !== 'stale', (batches) =>
        work.runNow(() => {
          answer = look(batches);
        }),
      );
      if (answer === undefined) await work.turn();
      answer ??= await read();
    }
    if (largeIndex === undefined) return answer;
    const [version, isPretty] = [largeIndex, wantsPretty(query)];
    await work.turn();
    const body = await work.built({
      key: JSON.stringify([call.caller, key, query.has('raw'), isPretty]),
      version: () => version,
      begin: async () => partsOf(await read(Number.POSITIVE_INFINITY), isPretty),
    });
    return body.head.kind === 'empty' ? body.head : { ...body.head, body };
  }

  /** A blocking read looks only at the index until that has risen. */
  private async list(call: ConsulCall, start: string, shows: Shown): Promise<ConsulAnswer> {
    const listing = { start, spans: this.names.below(start), shows };
    const read = (): Promise<IndexedAnswer> => this.listNow(call, listing);
    if (call.options.index === 0) return await this.block(call, listing.spans, read);
    await this.block(call, listing.spans, () =>
      readModule(call.service, batchesModule, false, (batches) => {
        readerOf(batches, call);
        return empty({ index: indexOf(batches, listing) });
      }),
    );
    return await read();
  }

  private async listNow(call: ConsulCall, listing: Listing): Promise<IndexedAnswer> {
    const { service } = call;
    for (let restarts = 0; ; restarts++)
      try {
        return await longJson(call, {
          key: listing.shows,
          version: () => `${service.revision} ${service.compactRevision}`,
          begin: () =>
            readModule(service, batchesModule, false, (batches) => {
              const pages = new PageReader(pagesOfMember(service), 0, PART_BYTES);
              pages.current = batches.keys.revision;
              return this.steps(call, { batches, pages, index: indexOf(batches, listing) }, listing);
            }),
        });
      } catch (error) {
        if (!(error instanceof PageFailure)) throw error;
        const { failure, isOvertaken } = error;
        if (!isOvertaken)
          throw failure.kind === 'failure' ? refusalError(failure.reason.code) : serviceError(failure.code);
        if (restarts === RANGE_RESTARTS_MAX) throw call.work.refuse();
      }
  }

  private *steps(
    call: ConsulCall,
    { batches, pages, index }: Moment,
    { start, spans, shows }: Listing,
  ): ListSteps {
    const { query } = call;
    const skipsRecords = shows === 'names';
    // Consul takes both spellings.
    const separator = skipsRecords ? (query.get('separator') ?? query.get('seperator') ?? '') : '';
    const limits = { skipsRecords, recordsMax: RECORDS_A_STEP, keysMax: RECORDS_A_STEP };
    let [hasHidden, last] = [false, undefined as string | undefined];
    for (const { from, to } of spans)
      for (let next: Key | undefined = from; next !== undefined; ) {
        const page = pages.page({ from: next, to }, limits);
        const mayRead = readerOf(batches, call);
        for (const found of skipsRecords ? page.keys! : page.records) {
          const key = typeof found === 'string' ? found : found.key;
          const name = this.names.nameOf(key);
          if (name === undefined) continue;
          const shown = upToSeparator(name, start, separator);
          if (!mayRead(key)) hasHidden = true;
          else if (shown !== last) {
            last = shown;
            yield typeof found === 'string' ? shown : kvPair(name, found);
          }
        }
        next = page.next;
        if (next === undefined) break;
        // The other keys of a folder that is shown add nothing, unless one of them is the first that is hidden.
        if (separator !== '' && last?.includes(separator, start.length)) {
          const end = endOf(this.names.fullKeyOf(last));
          if (next < end && (hasHidden || mayRead(next, end))) next = end;
        }
        yield;
      }
    return { index, hasHidden, isAbsent: last === undefined && (shows !== 'names' || start !== '') };
  }

  /** Answers at once, or waits for the index that the client asks for. */
  private block(
    call: ConsulCall,
    spans: readonly KeySpan[],
    read: () => Promise<IndexedAnswer>,
  ): Promise<ConsulAnswer> {
    return call.block({
      read: async (linearizable: boolean, waiting: WaitingReader | undefined) => {
        // Before the read, so that no change is missed. The read checks the rights, and a list may have keys that it leaves out.
        const stop = waiting === undefined ? undefined : this.waits.wait(spans, MEMBER_CALLER, waiting.wake);
        if (stop !== undefined && 'code' in stop) throw refusalError(stop.code);
        try {
          await call.awaitTurn(linearizable);
          return { answer: await read(), stop };
        } catch (error) {
          stop?.();
          throw error;
        }
      },
    });
  }
}

type AnswerHead =
  | Extract<ConsulAnswer, { kind: 'empty' }>
  | Omit<Extract<ConsulAnswer, { kind: 'parts' }>, 'body'>;

function* partsOf(answer: IndexedAnswer, isPretty: boolean): AnswerSteps<AnswerHead> {
  const { index, headers = {} } = answer;
  if (answer.kind !== 'json' && answer.kind !== 'bytes') return { head: empty({ status: 404, index }) };
  const [type, bytes] =
    answer.kind === 'bytes'
      ? [answer.type, answer.bytes]
      : [JSON_TYPE, Buffer.from(toJson(answer.value, isPretty) + (isPretty ? '\n' : ''))];
  for (let at = 0; at < bytes.length; at += PART_BYTES) yield bytes.subarray(at, at + PART_BYTES);
  return { head: { kind: 'parts', type, index, headers } };
}

/** A compaction forgets deletions, and a client must not miss one. For everything, the index is that of the whole keyspace. */
function indexOf({ keys }: Batches, { start, spans }: Listing): number {
  const lastChange = start === '' ? 0 : Math.max(...spans.map((span) => keys.lastChangeOf(span)));
  return lastChange > 0 ? Math.max(lastChange, keys.compactRevision) : keys.revision;
}

/** Tells which keys the caller may read now. @throws ConsulError */
function readerOf(batches: Batches, { caller }: ConsulCall): (from: Key, to?: Key) => boolean {
  const reader = batches.readerOf(caller);
  if (typeof reader !== 'function') throw refusalError(reader.code);
  return reader;
}

/** Cuts a name after the first separator behind the prefix, so that what lies deeper is shown as one folder. */
function upToSeparator(name: string, start: string, separator: string): string {
  const found = separator === '' ? -1 : name.indexOf(separator, start.length);
  return found < 0 ? name : name.slice(0, found + separator.length);
}

/** The header fields keep browsers from running a value as a page of this server. */
function raw({ value, modRevision }: KeyRecord): IndexedAnswer {
  return {
    kind: 'bytes',
    bytes: value,
    type: 'text/plain',
    index: modRevision,
    headers: { 'x-content-type-options': 'nosniff', 'content-security-policy': 'sandbox' },
  };
}
