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
import type { KvNames } from './kv-names.ts';
import { kvPair } from './kv-pair.ts';

type Shown = 'records' | 'names' | 'index';

interface Listing {
  readonly start: string;
  readonly spans: readonly KeySpan[];
  readonly shows: Shown;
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
  private async list(call: ConsulCall, start: string, shows: 'records' | 'names'): Promise<ConsulAnswer> {
    const spans = this.names.below(start);
    const read = (what: Shown): Promise<IndexedAnswer> => this.listNow(call, { start, spans, shows: what });
    if (call.options.index === 0) return await this.block(call, spans, () => read(shows));
    await this.block(call, spans, () => read('index'));
    return await read(shows);
  }

  private async listNow(call: ConsulCall, listing: Listing): Promise<IndexedAnswer> {
    const { service } = call;
    for (let restarts = 0; ; restarts++)
      try {
        return await longJson(call, {
          key: listing.shows,
          version: () => `${service.revision} ${service.compactRevision}`,
          begin: () =>
            readModule(service, batchesModule, false, (batches) => this.steps(call, batches, listing)),
        });
      } catch (error) {
        if (!(error instanceof PageFailure)) throw error;
        const { failure, isOvertaken } = error;
        if (!isOvertaken)
          throw failure.kind === 'failure' ? refusalError(failure.reason.code) : serviceError(failure.code);
        if (restarts === RANGE_RESTARTS_MAX) throw call.work.refuse();
      }
  }

  private *steps(call: ConsulCall, batches: Batches, { start, spans, shows }: Listing): ListSteps {
    const { service, query } = call;
    // Consul takes both spellings.
    const separator = query.get('separator') ?? query.get('seperator') ?? '';
    const pages = new PageReader(pagesOfMember(service), 0, PART_BYTES);
    const limits = {
      skipsRecords: shows !== 'records',
      recordsMax: RECORDS_A_STEP,
      ...(shows === 'names' && { keysMax: 4 * RECORDS_A_STEP }),
    };
    let [lastChange, hasHidden, last] = [0, false, undefined as string | undefined];
    for (const span of spans)
      for (const page of pages.all(span, limits)) {
        const mayRead = readerOf(batches, call);
        lastChange = Math.max(lastChange, page.lastChange ?? 0);
        for (const found of shows === 'records' ? page.records : shows === 'names' ? page.keys! : []) {
          const key = typeof found === 'string' ? found : found.key;
          const name = this.names.nameOf(key);
          if (name === undefined) continue;
          const shown = typeof found === 'string' ? upToSeparator(name, start, separator) : name;
          if (!mayRead(key)) hasHidden = true;
          else if (shown !== last) {
            last = shown;
            yield typeof found === 'string' ? shown : kvPair(name, found);
          }
        }
        if (page.next !== undefined) yield;
      }
    // A compaction forgets deletions, and a client must not miss one. For everything, the index is that of the whole keyspace.
    const index =
      start !== '' && lastChange > 0 ? Math.max(lastChange, service.compactRevision) : pages.current;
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

/** Tells which keys the caller may read now. @throws ConsulError */
function readerOf(batches: Batches, { caller }: ConsulCall): (key: Key) => boolean {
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
