/** Turns the fields of a form, such as `Attribute.1.Name`, into the input that the same request has in JSON. */
import { FORM_FIELDS_MAX } from '../model/limits.ts';
import { SqsError } from '../model/sqs-error.ts';

/** Fields by the parts of their names. */
interface FieldTree {
  text?: string;
  readonly children: Map<string, FieldTree>;
}

/** No parameter lies deeper. */
const DEPTH_MAX = 8;
/** An empty one of these comes as an empty field. */
const SNS_COLLECTION = /^(Tags|TagKeys|(Message)?Attributes|PublishBatchRequestEntries)$/;
/** In JSON, most lists and maps have the plural of their name in a form. Some clients use that in forms too. */
const LIST = /^(AttributeName|MessageAttributeName|MessageSystemAttributeName|AWSAccountId|TagKey)s?$/;
const MAP = /^(Attribute|MessageAttribute|MessageSystemAttribute|Tag|tag)s?$/;

/** @throws SqsError */
export function inputOfForm(form: string, service: 'sqs' | 'sns' = 'sqs'): Record<string, unknown> {
  const fieldsMax = FORM_FIELDS_MAX[service];
  const fields = form.split('&', fieldsMax + 1);
  if (fields.length > fieldsMax)
    throw new SqsError('InvalidParameterValue', `A request has at most ${fieldsMax} fields.`);
  const root: FieldTree = { children: new Map() };
  for (const field of fields) {
    const [name = ''] = field.split('=', 1);
    decode(name).split('.', DEPTH_MAX).reduce(childOf, root).text = decode(field.slice(name.length + 1));
  }
  return service === 'sqs' ? recordOf(root) : snsRecordOf(root);
}

function snsRecordOf({ children }: FieldTree): Record<string, unknown> {
  return Object.fromEntries(
    Array.from(children, ([name, tree]) => [
      name === 'PublishBatchRequestEntries' ? 'Entries' : name,
      tree.text === '' && SNS_COLLECTION.test(name) ? [] : snsValueOf(tree),
    ]),
  );
}

/** SNS names its lists and maps: `Tags.member.1.Key`, `Attributes.entry.1.key`. */
function snsValueOf(tree: FieldTree): unknown {
  const { children } = tree;
  const [members, entries] = [children.get('member'), children.get('entry')];
  if (members !== undefined) return itemsOf(members).map(snsValueOf);
  if (entries === undefined) return children.size === 0 ? (tree.text ?? '') : snsRecordOf(tree);
  return Object.fromEntries(
    itemsOf(entries).map((item) => [
      (item.children.get('Name') ?? childOf(item, 'key')).text ?? '',
      snsValueOf(item.children.get('Value') ?? childOf(item, 'value')),
    ]),
  );
}

function decode(text: string): string {
  try {
    return decodeURIComponent(text.replaceAll('+', ' '));
  } catch {
    throw new SqsError('InvalidParameterValue', 'The fields of the request must be percent-encoded UTF-8.');
  }
}

function childOf({ children }: FieldTree, name: string): FieldTree {
  const child = children.get(name) ?? { children: new Map() };
  children.set(name, child);
  return child;
}

function recordOf({ children }: FieldTree): Record<string, unknown> {
  return Object.fromEntries(Array.from(children, ([name, tree]) => parameterOf(name, tree)));
}

function parameterOf(name: string, tree: FieldTree): [string, unknown] {
  if (name === 'Entries' || name.endsWith('BatchRequestEntry'))
    return ['Entries', itemsOf(tree).map(recordOf)];
  if (name === 'ActionName' || name === 'Actions') return ['Actions', itemsOf(tree).map(contentOf)];
  if (LIST.test(name)) return [name.replace(LIST, '$1s'), itemsOf(tree).map(contentOf)];
  if (!MAP.test(name)) return [name, contentOf(tree)];
  const pairs = itemsOf(tree).map((item) => [
    (item.children.get('Name') ?? childOf(item, 'Key')).text ?? '',
    contentOf(childOf(item, 'Value')),
  ]);
  return [name.replace(MAP, '$1s'), Object.fromEntries(pairs)];
}

function contentOf(tree: FieldTree): unknown {
  return tree.children.size === 0 ? (tree.text ?? '') : recordOf(tree);
}

/** In the order of their numbers. A single item needs no number, and an empty field is an empty list. */
function itemsOf(tree: FieldTree): FieldTree[] {
  const numbered = [...tree.children].filter(([name]) => /^\d+$/.test(name));
  if (numbered.length === 0) return tree.text === '' ? [] : [tree];
  return numbered.sort(([one], [other]) => Number(one) - Number(other)).map(([, item]) => item);
}
