/** The attributes of a message: their checks, their size, their checksum, and which of them a receiver asks for. */
import { createHash } from 'node:crypto';
import { ATTRIBUTE_NAME_LENGTH_MAX, MESSAGE_ATTRIBUTES_MAX, TRACE_HEADER_LENGTH_MAX } from './limits.ts';
import { RequestParameters } from './parameters.ts';
import { invalidValue, SqsError, shown } from './sqs-error.ts';

export interface MessageAttribute {
  readonly name: string;
  /** `String`, `Number` or `Binary`, and perhaps a dot and a label. */
  readonly type: string;
  readonly value: Buffer;
}

/** Everything that XML 1.0 cannot carry, such as half of a surrogate pair. */
export const FORBIDDEN_CHARACTER = /[^\t\n\r -\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/u;
export const ALLOWED_CHARACTERS = '#x9 | #xA | #xD | #x20 to #xD7FF | #xE000 to #xFFFD | #x10000 to #x10FFFF';

const NAME = /^(?!aws\.|amazon\.)[\p{L}\d_-]+(\.[\p{L}\d_-]+)*$/iu;
const PUBLISHED_NAME = new RegExp(`${NAME.source}|^AWS\\.(SNS|MM)(\\.[\\w-]+)+$`, NAME.flags);
const TYPE = /^(String|Number|Binary)(\..+)?$/;
const NUMBER = /^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i;
const BASE64 = /^[A-Za-z\d+/=\r\n]+$/;

/** Sorted by name. @throws SqsError */
export function readMessageAttributes(entry: RequestParameters): MessageAttribute[] {
  const pairs = entry.pairs('MessageAttributes');
  if (pairs.length > MESSAGE_ATTRIBUTES_MAX)
    throw invalidValue(
      'MessageAttributes',
      pairs.length,
      `A message has at most ${MESSAGE_ATTRIBUTES_MAX} attributes`,
    );
  return pairs.map((pair) => readAttribute(pair)).sort(byName);
}

/** As `readMessageAttributes`. A topic takes any number, and also those that Amazon reserves for SMS and push messages. */
export function readPublishedAttributes(entry: RequestParameters): MessageAttribute[] {
  return entry
    .pairs('MessageAttributes')
    .map((pair) => readAttribute(pair, PUBLISHED_NAME))
    .sort(byName);
}

/** The only system attribute that a sender may set. @throws SqsError */
export function readTraceHeader(entry: RequestParameters): MessageAttribute[] {
  const attributes = entry.pairs('MessageSystemAttributes').map((pair) => readAttribute(pair));
  for (const { name, type, value } of attributes)
    if (name !== 'AWSTraceHeader' || type !== 'String' || value.length > TRACE_HEADER_LENGTH_MAX)
      throw invalidValue(
        'MessageSystemAttributes',
        name,
        `Only AWSTraceHeader is allowed, a String of at most ${TRACE_HEADER_LENGTH_MAX} bytes`,
      );
  return attributes;
}

export function bytesOfAttributes(attributes: readonly MessageAttribute[]): number {
  return attributes.reduce(
    (bytes, { name, type, value }) => bytes + Buffer.byteLength(name + type) + value.length,
    0,
  );
}

/** As clients compute it. Undefined without attributes. */
export function md5OfAttributes(attributes: readonly MessageAttribute[]): string | undefined {
  if (attributes.length === 0) return undefined;
  const md5 = createHash('md5');
  const length = Buffer.alloc(4);
  const add = (bytes: Buffer): void => {
    length.writeUInt32BE(bytes.length);
    md5.update(length).update(bytes);
  };
  for (const { name, type, value } of attributes) {
    add(Buffer.from(name));
    add(Buffer.from(type));
    md5.update(Uint8Array.of(isBinary(type) ? 2 : 1));
    add(value);
  }
  return md5.digest('hex');
}

/** @param patterns `All`, `*`, names, or prefixes that end with `.*` */
export function selectAttributes(
  attributes: readonly MessageAttribute[],
  patterns: readonly string[],
): MessageAttribute[] {
  const matches = (name: string, pattern: string): boolean =>
    pattern.endsWith('.*') ? name.startsWith(pattern.slice(0, -2)) : [name, 'All', '*'].includes(pattern);
  return attributes.filter(({ name }) => patterns.some((pattern) => matches(name, pattern)));
}

/** As answers have them. Undefined without attributes. */
export function attributesOutput(attributes: readonly MessageAttribute[]): object | undefined {
  if (attributes.length === 0) return undefined;
  return Object.fromEntries(
    attributes.map(({ name, type, value }) => [
      name,
      isBinary(type)
        ? { BinaryValue: value.toString('base64'), DataType: type }
        : { StringValue: value.toString(), DataType: type },
    ]),
  );
}

function readAttribute([name, given]: readonly [string, unknown], form = NAME): MessageAttribute {
  const invalid = (rule: string): SqsError =>
    new SqsError('InvalidParameterValue', `Message (user) attribute '${shown(name)}' must ${rule}.`);
  if (name.length > ATTRIBUTE_NAME_LENGTH_MAX || !form.test(name))
    throw invalid(
      `have a name of 1 to ${ATTRIBUTE_NAME_LENGTH_MAX} letters, digits, _ and -, with single dots between them, that begins with neither AWS. nor Amazon`,
    );
  const fields = new RequestParameters(given, name);
  const type = fields.text('DataType') ?? '';
  if (type.length > ATTRIBUTE_NAME_LENGTH_MAX || !TYPE.test(type) || FORBIDDEN_CHARACTER.test(type))
    throw invalid(
      `have the DataType String, Number or Binary, with an optional .label, in at most ${ATTRIBUTE_NAME_LENGTH_MAX} characters`,
    );
  const text = fields.get(isBinary(type) ? 'BinaryValue' : 'StringValue') ?? '';
  if (typeof text !== 'string') throw invalid('have a text as its value');
  const value = Buffer.from(text, isBinary(type) ? 'base64' : 'utf8');
  if (value.length === 0) throw invalid(`contain a non-empty value of type '${type}'`);
  if (isBinary(type) && !BASE64.test(text)) throw invalid('have its BinaryValue in Base64');
  if (type.startsWith('Number') && !NUMBER.test(text)) throw invalid('contain a number');
  if (FORBIDDEN_CHARACTER.test(text)) throw invalid(`contain only the characters ${ALLOWED_CHARACTERS}`);
  return { name, type, value };
}

function byName(one: MessageAttribute, other: MessageAttribute): number {
  return one.name < other.name ? -1 : 1;
}

export function isBinary(type: string): boolean {
  return type.startsWith('Binary');
}
