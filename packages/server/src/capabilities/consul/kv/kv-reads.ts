/** GET /v1/kv: single keys, all keys below a prefix, and their names. */
import { type Key, type KeyRecord, type KeySpan, MEMBER_CALLER, type Refusal } from '@synod/coordination';
import type { KeyReads } from '@synod/coordination/batches/batches.ts';
import { batchesModule } from '@synod/coordination/batches/batches-module.ts';
import type { WaitingReader } from '@synod/coordination/recipes/blocking-read.ts';
import type { KeyWaits } from '@synod/coordination/recipes/key-waits.ts';
import { asFiltered, type ConsulAnswer, empty, type IndexedAnswer, json } from '../calls/answer.ts';
import { type ConsulCall, readModule } from '../calls/consul-call.ts';
import { refusalError } from '../calls/refusal-error.ts';
import type { KvNames } from './kv-names.ts';
import { kvPair } from './kv-pair.ts';

/** Reads keys in one turn. `mayRead`: whether the caller may read a key. */
type KeyQuery = (keys: KeyReads, mayRead: (key: Key) => boolean) => IndexedAnswer | Refusal;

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
    if (query.has('keys')) return this.listNames(call, name);
    return query.has('recurse') ? this.list(call, name) : this.find(call, name);
  }

  private find(call: ConsulCall, name: string): Promise<ConsulAnswer> {
    const key = this.names.keyOf(name);
    return this.read(call, [{ from: key, to: undefined }], (keys, mayRead) => {
      if (!mayRead(key)) return { code: 'permissionDenied' };
      const record = keys.recordOf(key);
      if (record === undefined) return empty({ status: 404, index: keys.revision });
      const index = record.modRevision;
      return call.query.has('raw') ? raw(record) : json([kvPair(name, record)], { index });
    });
  }

  private list(call: ConsulCall, start: string): Promise<ConsulAnswer> {
    const spans = this.names.below(start);
    return this.read(call, spans, (keys, mayRead) => {
      const pairs: unknown[] = [];
      for (const span of spans)
        for (const record of keys.recordsOf(span)) {
          const name = this.names.nameOf(record.key);
          if (name !== undefined && mayRead(record.key)) pairs.push(kvPair(name, record));
        }
      const index = indexBelow(keys, start, spans);
      return pairs.length === 0 ? empty({ status: 404, index }) : json(pairs, { index });
    });
  }

  private listNames(call: ConsulCall, start: string): Promise<ConsulAnswer> {
    const spans = this.names.below(start);
    // Consul takes both spellings.
    const separator = call.query.get('separator') ?? call.query.get('seperator') ?? '';
    return this.read(call, spans, (keys, mayRead) => {
      const names: string[] = [];
      for (const span of spans)
        for (const key of keys.keysOf(span)) {
          const name = this.names.nameOf(key);
          if (name === undefined || !mayRead(key)) continue;
          const shown = upToSeparator(name, start, separator);
          if (names.at(-1) !== shown) names.push(shown);
        }
      const index = indexBelow(keys, start, spans);
      return names.length === 0 && start !== '' ? empty({ status: 404, index }) : json(names, { index });
    });
  }

  /** Answers at once, or waits for the index that the client asks for. */
  private read(call: ConsulCall, spans: readonly KeySpan[], query: KeyQuery): Promise<ConsulAnswer> {
    const { service, caller } = call;
    return call.block({
      read: async (linearizable: boolean, waiting: WaitingReader | undefined) => {
        // Before the read, so that no change is missed. The read checks the rights, and a list may have keys that it leaves out.
        const stop = waiting === undefined ? undefined : this.waits.wait(spans, MEMBER_CALLER, waiting.wake);
        if (stop !== undefined && 'code' in stop) throw refusalError(stop.code);
        try {
          const answer = await readModule(service, batchesModule, linearizable, (batches) => {
            const reader = batches.readerOf(caller);
            return typeof reader === 'function' ? filtered(query, batches.keys, reader) : reader;
          });
          if ('code' in answer) throw refusalError(answer.code);
          return { answer, stop };
        } catch (error) {
          stop?.();
          throw error;
        }
      },
    });
  }
}

function filtered(query: KeyQuery, keys: KeyReads, mayRead: (key: Key) => boolean): IndexedAnswer | Refusal {
  let hasHidden = false;
  const answer = query(keys, (key) => {
    const isSeen = mayRead(key);
    hasHidden ||= !isSeen;
    return isSeen;
  });
  return hasHidden && !('code' in answer) ? asFiltered(answer) : answer;
}

/** The highest index below a prefix, deletions included. For everything it is that of the whole keyspace. */
function indexBelow(keys: KeyReads, start: string, spans: readonly KeySpan[]): number {
  const last = start === '' ? 0 : Math.max(...spans.map((span) => keys.lastChangeOf(span)));
  // A compaction forgets deletions, and a client must not miss one.
  return last > 0 ? Math.max(last, keys.compactRevision) : keys.revision;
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
