/** PUT /v1/txn: several operations on keys, nodes, services and checks, all or none. */

import type { KeySpan } from '@synod/coordination';
import { type BatchOperation, type BatchRefusal, NO_SESSION } from '@synod/coordination';
import {
  isLongSpan,
  PageFailure,
  PageReader,
  pagesOfMember,
} from '@synod/coordination/recipes/range-reading.ts';
import { PART_BYTES } from '../../../base/admission/limits.ts';
import { WorkRefusal } from '../../../base/admission/work-refusal.ts';
import { type ConsulAnswer, json } from '../calls/answer.ts';
import type { ConsulCall } from '../calls/consul-call.ts';
import { badRequest, ConsulError } from '../calls/consul-error.ts';
import { JsonFields } from '../calls/json.ts';
import { RECORDS_A_STEP, TRANSACTION_OPERATIONS_MAX } from '../calls/limits.ts';
import { type ListSteps, longJson } from '../calls/long-json.ts';
import { flagsOf, revisionOf } from '../calls/unsigned.ts';
import { NOBODYS_SESSION, sessionOfUuid, uuidOf } from '../calls/uuid.ts';
import { type CatalogueVerb, catalogueVerbOf, judgeCatalogueVerb } from '../catalogue/catalogue-verbs.ts';
import type { BatchRunner, KvOutcome } from './batch-runner.ts';
import type { KvNames } from './kv-names.ts';
import { kvPair } from './kv-pair.ts';

/** An operation as the client wrote it, and in the state's terms. */
interface Translated {
  readonly subject: 'KV';
  readonly verb: string;
  readonly name: string;
  readonly session: string;
  readonly index: number;
  /** A text: why the operation cannot succeed. */
  readonly operation: BatchOperation | string;
}

interface TransactionError {
  readonly OpIndex: number;
  readonly What: string;
}

export class Transactions {
  private readonly names: KvNames;
  private readonly runner: BatchRunner;

  constructor(names: KvNames, runner: BatchRunner) {
    this.names = names;
    this.runner = runner;
  }

  async run(call: ConsulCall): Promise<ConsulAnswer> {
    const given = operationsIn(call, (fields) => this.translate(fields));
    const impossible = errorsIn(given.map(({ operation }) => operation));
    if (impossible.length > 0) return conflict(impossible);
    const ofKeys = given.filter((one) => one.subject === 'KV');
    const ofCatalogue = given.filter((one) => one.subject !== 'KV');
    const isRead = given.every(({ verb }) => /^(get|check)/.test(verb));
    const operations = [ofKeys.flatMap(possible), ofCatalogue.flatMap(possible)] as const;
    const isLong = isRead && given.flatMap(treeOf).some((span) => isLongSpan(call.service, span));
    const long = isLong ? await this.runner.readWithoutTrees(call, ...operations) : undefined;
    const { outcomes, catalogue } = long ?? (await this.runner.run(call, ...operations));
    const verdicts = given.map((one) => {
      if (one.subject !== 'KV')
        return judgeCatalogueVerb(one, catalogue[ofCatalogue.indexOf(one)], call.member.datacenter);
      const outcome = outcomes[ofKeys.indexOf(one)]!;
      return whyNot(outcome, one) ?? this.resultsOf(outcome, one);
    });
    const errors = errorsIn(verdicts);
    if (errors.length > 0) return conflict(errors);
    const revision = long?.revision ?? call.service.revision;
    const index = isRead ? { index: revision } : {};
    if (long === undefined && readBytes(ofKeys, outcomes) <= PART_BYTES)
      return json({ Results: verdicts.flatMap((results) => [...results]), Errors: null }, index);
    const begin = () => this.inSteps(call, verdicts, long === undefined ? [] : given, revision);
    try {
      const { index: _, ...answer } = await longJson(call, {
        begin,
        around: ['{"Results":', ',"Errors":null}'],
      });
      return { ...answer, ...index };
    } catch (error) {
      if (!isRead && error instanceof WorkRefusal)
        throw new ConsulError(
          500,
          `the transaction has taken effect, but its results cannot be sent: ${error.message}`,
        );
      throw error instanceof PageFailure ? call.work.refuse() : error;
    }
  }

  /** @param unread the operations, if their trees are still to be read */
  private *inSteps(
    { service }: ConsulCall,
    results: readonly Iterable<unknown>[],
    unread: readonly (Translated | CatalogueVerb)[],
    index: number,
  ): ListSteps {
    const pages = new PageReader(pagesOfMember(service), index, PART_BYTES);
    for (const [at, known] of results.entries()) {
      yield* known;
      for (const span of treeOf(unread[at]))
        for (const { records } of pages.all(span, { recordsMax: RECORDS_A_STEP })) {
          yield* this.resultsOf({ kind: 'done', records }, unread[at] as Translated);
          yield;
        }
    }
    return { index, hasHidden: false };
  }

  private *resultsOf(outcome: KvOutcome, { verb, name }: Translated): Generator<unknown, void> {
    if (outcome.kind !== 'done') return;
    if (verb === 'get-or-empty' && outcome.records.length === 0) yield { KV: emptyPair(name) };
    for (const record of outcome.records) {
      const shown = this.names.nameOf(record.key);
      if (shown !== undefined) yield { KV: kvPair(shown, record, verb.startsWith('get')) };
    }
  }

  /** @throws ConsulError */
  private translate(fields: JsonFields): Translated | CatalogueVerb {
    const kv = fields.object('KV');
    if (kv === undefined) return catalogueVerbOf(fields);
    const name = kv.text('Key') ?? '';
    const verb = kv.text('Verb') ?? '';
    const session = kv.text('Session') ?? '';
    const index = revisionOf(kv.unsigned('Index'));
    const value = valueIn(kv);
    const flags = flagsOf(kv.unsigned('Flags'));
    const operation = this.operation({ verb, name, session, index }, { value, flags });
    return { subject: 'KV', verb, name, session, index, operation };
  }

  private operation(
    { verb, name, session, index }: Omit<Translated, 'subject' | 'operation'>,
    content: { readonly value: Uint8Array; readonly flags: string },
  ): BatchOperation | string {
    if (verb === 'get-tree') return { kind: 'getAll', spans: this.names.below(name) };
    if (verb === 'delete-tree') return { kind: 'deleteAll', spans: this.names.below(name) };
    if (name === '') return 'Must provide key';
    const key = this.names.keyOf(name);
    const holder = sessionOfUuid(session);
    switch (verb) {
      case 'set':
        return { kind: 'put', key, ...content, expectedRevision: undefined };
      case 'cas':
        return { kind: 'put', key, ...content, expectedRevision: index };
      case 'lock':
      case 'unlock':
        return { kind: verb, key, ...content, session: holder ?? NOBODYS_SESSION };
      case 'get':
      case 'get-or-empty':
        return { kind: 'get', key, mayBeAbsent: verb === 'get-or-empty' };
      case 'check-session':
        return {
          kind: 'checkHolder',
          key,
          session: session === '' ? NO_SESSION : (holder ?? NOBODYS_SESSION),
        };
      case 'check-index':
        return { kind: 'checkRevision', key, revision: index };
      case 'check-not-exists':
        return { kind: 'checkAbsent', key };
      case 'delete':
        return { kind: 'delete', key, expectedRevision: undefined };
      case 'delete-cas':
        return { kind: 'delete', key, expectedRevision: index };
      default:
        return `unknown KV verb ${JSON.stringify(verb)}`;
    }
  }
}

/** @throws ConsulError */
function operationsIn<Operation>(
  call: ConsulCall,
  translate: (fields: JsonFields) => Operation,
): Operation[] {
  try {
    const list = call.json();
    if (!Array.isArray(list)) throw badRequest('expected a list of operations');
    if (list.length > TRANSACTION_OPERATIONS_MAX)
      throw new ConsulError(
        413,
        `Transaction contains too many operations (${list.length} > ${TRANSACTION_OPERATIONS_MAX})`,
      );
    return list.map((item) => translate(new JsonFields(item)));
  } catch (error) {
    if (!(error instanceof ConsulError) || error.status !== 400) throw error;
    throw badRequest(`Failed to parse body: ${error.message.replace('Request decode failed: ', '')}`);
  }
}

/** A text stands for an operation that failed. */
function errorsIn(verdicts: readonly unknown[]): TransactionError[] {
  return verdicts.flatMap((What, OpIndex) => (typeof What === 'string' ? [{ OpIndex, What }] : []));
}

function possible<Operation>({ operation }: { readonly operation: Operation | string }): Operation[] {
  return typeof operation === 'string' ? [] : [operation];
}

function valueIn(kv: JsonFields): Uint8Array {
  const encoded = kv.text('Value') ?? '';
  const value = Buffer.from(encoded, 'base64');
  if (value.toString('base64') !== encoded) throw badRequest('a value that is not in base64');
  return value;
}

function conflict(Errors: readonly TransactionError[]): ConsulAnswer {
  return json({ Results: null, Errors }, { status: 409 });
}

function emptyPair(name: string): unknown {
  return { LockIndex: 0, Key: name, Flags: 0, Value: null, CreateIndex: 0, ModifyIndex: 0 };
}

/** Consul's text for an operation that failed; undefined if it succeeded. */
function whyNot(outcome: KvOutcome, given: Translated): string | undefined {
  if (outcome.kind === 'done') return undefined;
  const name = JSON.stringify(given.name);
  return outcome.kind === 'lockDelayed'
    ? `failed to lock key ${name} due to lock delay`
    : refusalText(outcome.why, given, name);
}

function refusalText(why: BatchRefusal, { verb, session, index }: Translated, name: string): string {
  switch (why.code) {
    case 'revisionDiffers':
      return verb === 'check-index'
        ? `failed index check for key ${name}, current modify index ${why.revision} != ${index}`
        : `failed to ${verb === 'cas' ? 'set' : 'delete'} key ${name}, index is stale`;
    case 'noSuchSession':
      return session === '' ? 'missing session' : `invalid session ${JSON.stringify(session)}`;
    case 'lockedByOther':
      return `failed to lock key ${name}, lock is already held`;
    case 'notHolder':
      if (session === '') return 'missing session';
      return `failed to unlock key ${name}, lock isn't held, or is held by another session`;
    case 'keyExists':
      return `key ${name} exists`;
    case 'holderDiffers': {
      const holder = why.holder === NO_SESSION ? '' : uuidOf(why.holder);
      return `failed session check for key ${name}, current session ${JSON.stringify(holder)} != ${JSON.stringify(session)}`;
    }
    case 'keyAbsent':
      if (verb === 'get') return `key ${name} doesn't exist`;
      return `failed to check ${verb === 'check-index' ? 'index' : 'session'}, key ${name} doesn't exist`;
  }
}

/** Of the values that the answer will have. */
function readBytes(operations: readonly Translated[], outcomes: readonly KvOutcome[]): number {
  return outcomes
    .flatMap((outcome, at) =>
      outcome.kind === 'done' && operations[at]!.verb.startsWith('get') ? outcome.records : [],
    )
    .reduce((bytes, { value }) => bytes + value.length, 0);
}

function treeOf(one: Translated | CatalogueVerb | undefined): readonly KeySpan[] {
  return one?.subject === 'KV' && typeof one.operation !== 'string' && one.operation.kind === 'getAll'
    ? one.operation.spans
    : [];
}
