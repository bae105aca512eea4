/** `synod import-consul`: makes the KV and the catalogue of a cluster that serves Consul's clients equal to those of a running Consul. */
import type { Finding, Findings } from '../../../services/imports/copying/findings.ts';
import type { ImportOptions, Side } from '../../../services/imports/copying/import-options.ts';
import {
  changesTo,
  type KeyPrints,
  printOf,
  sendChanges,
} from '../../../services/imports/copying/key-copy.ts';
import { type Copy, runImport, sourceNumberOf } from '../../../services/imports/copying/run-import.ts';
import { ToolDialer } from '../../../services/imports/copying/tool-dialer.ts';
import type { CopiedKey, KeysAnswer, KeysRequest } from '../../../services/imports/take-keys.ts';
import { flagsOf } from '../calls/unsigned.ts';
import type { KvPair } from '../kv/kv-pair.ts';
import { importCatalogue } from './catalogue-import.ts';
import { ConsulHttp, consulPlaceOf } from './consul-http.ts';

export interface ImportConsulOptions extends ImportOptions {
  readonly sourceToken?: string;
  readonly targetToken?: string;
  /** Only the keys that begin like this. */
  readonly prefix: string;
  /** Which nodes. Default: `external`, or `none` with a prefix. */
  readonly catalog?: 'external' | 'all' | 'none';
}

const LOCKED: Finding = {
  text: 'that sessions of the source have locked, whose copies are not locked',
  isHarmless: true,
};
const EPHEMERAL: Finding = {
  text: 'that end with a session of the source, and were left out',
  isHarmless: true,
};
const HIDDEN =
  'the source has more than --source-token may read: give a token that reads all, or narrow the import with --prefix or --catalog none';

/** @returns the exit code */
export function importConsul(source: string, target: string, options: ImportConsulOptions): Promise<number> {
  const dialerOf = (side: Side, text: string) =>
    ToolDialer.ofSide(side, consulPlaceOf(text, `the ${side}`), options);
  return runImport(
    'import-consul',
    options,
    () => new ConsulCopy(dialerOf('source', source), dialerOf('target', target), options),
  );
}

class ConsulCopy implements Copy {
  private readonly source: ConsulHttp;
  private readonly target: ConsulHttp;
  private readonly sourceNumber: number;
  private readonly options: ImportConsulOptions;
  /** Of the keys that are imported. */
  private readonly path: string;
  /** The source's keys and their index when they were last copied. */
  private copied: { readonly prints: KeyPrints; readonly index: number } = { prints: new Map(), index: 0 };

  constructor(source: ToolDialer, target: ToolDialer, options: ImportConsulOptions) {
    this.source = new ConsulHttp(source, options.sourceToken);
    this.target = new ConsulHttp(target, options.targetToken);
    this.sourceNumber = sourceNumberOf(source.name);
    this.options = options;
    this.path = `/v1/kv/${options.prefix.split('/').map(encodeURIComponent).join('/')}`;
  }

  async compare(findings: Findings, onProgress: (text: () => string) => void): Promise<void> {
    const { source, target, sourceNumber, options } = this;
    const { prefix, catalog = prefix === '' ? 'external' : 'none' } = options;
    // First, because its note takes a revision, which the keys may need later.
    if (catalog !== 'none')
      await importCatalogue(
        { source, target, sourceNumber, rules: options, copiesAgents: catalog === 'all' },
        findings,
      );
    const { items } = await target.list<KvPair>(`${this.path}?recurse&consistent`);
    await this.copyKeys(printsOf(items.map(copiedKey)), findings, onProgress);
  }

  /** Consul has no stream of changes. The index of a short list tells whether to read all keys again. */
  async catchUp(findings: Findings): Promise<void> {
    const index = await this.source.indexOf(`${this.path}?keys&separator=/&consistent`);
    if (index !== this.copied.index) await this.copyKeys(this.copied.prints, findings);
  }

  async finish(): Promise<void> {}

  private async copyKeys(
    known: KeyPrints,
    findings: Findings,
    onProgress?: (text: () => string) => void,
  ): Promise<void> {
    const { source, target, sourceNumber, options } = this;
    const { items, index: revision } = await source.list<KvPair>(`${this.path}?recurse&consistent`);
    const keys = (await this.lasting(items, findings)).map(copiedKey);
    // What is hidden would count as deleted.
    if (source.hasHidden) throw new Error(HIDDEN);
    const changes = await changesTo(known, { keys, revision }, findings);
    const send = (request: KeysRequest) => target.put('/v1/import/keys', request) as Promise<KeysAnswer>;
    await sendChanges(
      { source: sourceNumber, rules: options, send },
      { changes, revision },
      findings,
      onProgress,
    );
    if (options.follow === true) this.copied = { prints: printsOf(keys), index: revision };
  }

  /** Without the keys that the end of their session deletes. Their copies would stay for ever. */
  private async lasting(pairs: readonly KvPair[], findings: Findings): Promise<readonly KvPair[]> {
    if (pairs.every(({ Session }) => !Session)) return pairs;
    const { source } = this;
    const { hasHidden } = source;
    const { items } = await source.list<{ readonly ID: string; readonly Behavior: string }>(
      '/v1/session/list',
    );
    // The keys of a hidden session are copied.
    source.hasHidden = hasHidden;
    const deleting = new Set(items.filter(({ Behavior }) => Behavior === 'delete').map(({ ID }) => ID));
    return pairs.filter(({ Key, Session = '' }) => {
      if (Session !== '') findings.add(deleting.has(Session) ? EPHEMERAL : LOCKED, Key);
      return !deleting.has(Session);
    });
  }
}

function copiedKey({ Key, Value, Flags, LockIndex, CreateIndex, ModifyIndex }: KvPair): CopiedKey {
  return {
    name: Key,
    value: Value ?? '',
    flags: flagsOf(Flags),
    takenCount: LockIndex,
    createRevision: CreateIndex,
    modRevision: ModifyIndex,
  };
}

function printsOf(keys: readonly CopiedKey[]): KeyPrints {
  return new Map(keys.map((key) => [key.name, printOf(key)]));
}
