/** The operations of /v1/txn on nodes, services and checks. */
import type {
  CatalogueOperation,
  CatalogueOutcome,
  CatalogueStep,
  FoundRecord,
  RecordName,
} from '@synod/coordination';
import { badRequest, ConsulError } from '../calls/consul-error.ts';
import { JsonFields } from '../calls/json.ts';
import { revisionOf } from '../calls/unsigned.ts';
import { checkAnswer, type Json, nodeAnswer, nodeServiceAnswer } from './answers.ts';
import { textOf } from './changes.ts';
import { externalCheck, externalNode, externalService } from './external-records.ts';

const SUBJECTS = ['Node', 'Service', 'Check'] as const;
type Subject = (typeof SUBJECTS)[number];

export interface CatalogueVerb {
  readonly subject: Subject;
  readonly verb: string;
  readonly name: RecordName;
  /** A text: why the operation cannot succeed. */
  readonly operation: CatalogueOperation | string;
}

interface Steps {
  readonly name: RecordName;
  /** The record is parsed only if it is written. */
  readonly set: () => Extract<CatalogueStep, { kind: `set${string}` }>;
  readonly remove: Extract<CatalogueStep, { kind: `remove${string}` }>;
}

const STEPS: Readonly<Record<Subject, (record: JsonFields, operation: JsonFields) => Steps>> = {
  Node(record) {
    const node = record.identifier('Node');
    return {
      name: { kind: 'node', node: node || record.identifier('ID'), id: '' },
      set: () => ({ kind: 'setNode', node: externalNode(record, 'Meta') }),
      remove: { kind: 'removeNode', node },
    };
  },
  Service(record, operation) {
    const [node, id] = [
      operation.identifier('Node'),
      record.identifier('ID') || record.identifier('Service'),
    ];
    return {
      name: { kind: 'service', node, id },
      set: () => ({ kind: 'setService', service: externalService(record, node) }),
      remove: { kind: 'removeService', node, id },
    };
  },
  Check(record) {
    const [node, id] = [record.identifier('Node'), record.identifier('CheckID') || record.identifier('Name')];
    return {
      name: { kind: 'check', node, id },
      set: () => ({ kind: 'setCheck', check: externalCheck(record, node) }),
      remove: { kind: 'removeCheck', node, id },
    };
  },
};

/** @throws ConsulError */
export function catalogueVerbOf(fields: JsonFields): CatalogueVerb {
  const subject = SUBJECTS.find((name) => fields.has(name));
  if (subject === undefined) throw badRequest('an operation needs one of KV, Node, Service and Check');
  const given = fields.object(subject)!;
  const record = given.object(subject) ?? new JsonFields({});
  const verb = given.text('Verb') ?? '';
  const steps = STEPS[subject](record, given);
  const facts = { subject, verb, name: steps.name };
  try {
    const operation = operationOf(verb, steps, revisionOf(record.unsigned('ModifyIndex')));
    return { ...facts, operation: operation ?? `unknown ${subject} verb ${JSON.stringify(verb)}` };
  } catch (error) {
    // What /v1/catalog/register answers with 500 is the error of one operation here.
    if (!(error instanceof ConsulError) || error.status !== 500) throw error;
    return { ...facts, operation: error.message };
  }
}

function operationOf(
  verb: string,
  { name, set, remove }: Steps,
  index: number,
): CatalogueOperation | string | undefined {
  if (verb === 'get') return { step: undefined, read: name };
  if (remove.node === '') return 'Must provide node';
  switch (verb) {
    case 'set':
      return { step: set(), read: name };
    case 'cas':
      return { step: { ...set(), index }, read: name };
    case 'delete':
      return { step: remove, read: undefined };
    case 'delete-cas':
      return { step: { ...remove, index }, read: undefined };
    default:
      return undefined;
  }
}

/** The results of an operation, or Consul's text for its failure. No outcome: the transaction failed before. */
export function judgeCatalogueVerb(
  { subject, verb, name }: CatalogueVerb,
  outcome: CatalogueOutcome | undefined,
  datacenter: string,
): readonly Json[] | string {
  if (outcome?.kind !== 'refused')
    return outcome?.found === undefined ? [] : [{ [subject]: answerOf(outcome.found, datacenter) }];
  const node = `node ${JSON.stringify(name.node)}`;
  const record = name.kind === 'node' ? node : `${name.kind} ${JSON.stringify(name.id)} on ${node}`;
  const { why } = outcome;
  if (why.code === 'recordAbsent') return `${record} doesn't exist`;
  return why.code === 'indexStale'
    ? `failed to ${verb === 'cas' ? 'set' : 'delete'} ${record}, index is stale`
    : textOf(why);
}

/** Unlike the other endpoints, a transaction has null for no tags. */
function answerOf(found: FoundRecord, datacenter: string): Json {
  if (found.kind === 'node') return nodeAnswer(found.record, datacenter);
  const orNull = (tags: readonly string[] = []): readonly string[] | null =>
    tags.length === 0 ? null : tags;
  return found.kind === 'service'
    ? { ...nodeServiceAnswer(found.record), Tags: orNull(found.record.facts.tags) }
    : { ...checkAnswer(found.record, found.service), ServiceTags: orNull(found.service?.tags) };
}
