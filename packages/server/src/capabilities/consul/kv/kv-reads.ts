/** GET /v1/kv: single keys, all keys below a prefix, and their names. */

import { type Key, type KeyRecord, type KeySpan, MEMBER_CALLER } from '@synod/coordination';
import type { Batches } from '@synod/coordination/batches/batches.ts';
import { batchesModule } from '@synod/coordination/batches/batches-module.ts';
import type { WaitingReader } from '@synod/coordination/recipes/blocking-read.ts';
import type { KeyWaits } from '@synod/coordination/recipes/key-waits.ts';
import { RANGE_RESTARTS_MAX } from '@synod/coordination/recipes/limits.ts';
import { PageFailure, PageReader, pagesOfMember } from '@synod/coordination/recipes/range-reading.ts';
import { PART_BYTES } from '../../../base/admission/limits.ts';
import { type ConsulAnswer, empty, type IndexedAnswer, json } from '../calls/answer.ts';
import { type ConsulCall, readModule } from '../calls/consul-call.ts';
import { serviceError } from '../calls/consul-error.ts';
import { RECORDS_A_STEP } from '../calls/limits.ts';
import { type ListSteps, longJson } from '../calls/long-json.ts';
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

  private find(call: ConsulCall, name: string): Promise<ConsulAnswer> {
    const key = this.names.keyOf(name);
    const read = async (linearizable = false): Promise<IndexedAnswer> => {
      const [mayRead, revision, record] = await readModule(
        call.service,
        batchesModule,
        linearizable,
        (batches) =>
          [readerOf(batches, call)(key), batches.keys.revision, batches.keys.recordOf(key)] as const,
      );
      if (!mayRead) throw refusalError('permissionDenied');
      if (record === undefined) return empty({ status: 404, index: revision });
      return call.query.has('raw')
        ? raw(record)
        : json([kvPair(name, record)], { index: record.modRevision });
    };
    // One key is little work, so it needs no further turn after its quorum round.
    if (call.options.index === 0) return read(call.options.mode !== 'stale');
    return this.block(call, [{ from: key, to: undefined }], read);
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
