/** The older query protocol: requests are forms, in the body or in the URL, and answers are XML. */
import { ACTIONS } from '../actions/action-list.ts';
import { FORBIDDEN_CHARACTER } from '../model/message-attributes.ts';
import { SqsError, shown } from '../model/sqs-error.ts';
import { inputOfForm } from './form-fields.ts';
import { formOf, type WireForm } from './wire-form.ts';

const NAMESPACE = 'http://queue.amazonaws.com/doc/2012-11-05/';
/** These have no meaning at the URL of a queue. */
const ONLY_AT_ROOT = ['CreateQueue', 'ListQueues'];
/** A parser would turn a plain CR into LF (Q25). */
const ESCAPES: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
  '\r': '&#xD;',
};
const ESCAPED = new RegExp(`[&<>"\\r]|${FORBIDDEN_CHARACTER.source}`, 'gu');

export const XML_FORM: WireForm = {
  service: 'sqs',
  contentType: 'text/xml',
  read(request, body) {
    const { url = '/', method } = request;
    const [path = ''] = url.split('?', 1);
    const input = inputOfForm(formOf(request, body));
    const action = input['Action'];
    if (typeof action !== 'string' || (method !== 'GET' && method !== 'POST'))
      throw new SqsError(
        'UnknownOperationException',
        'This port serves clients of Amazon SQS and SNS. A request needs the header X-Amz-Target or the field Action.',
      );
    if (!ACTIONS.has(action) || (method === 'GET' && path !== '/' && ONLY_AT_ROOT.includes(action)))
      throw new SqsError('InvalidAction', `The action ${shown(action)} is not valid for this endpoint.`);
    return { action, input: path === '/' ? input : { QueueUrl: path, ...input } };
  },
  writeAnswer: (action, output, RequestId) =>
    documentOf(`${action}Response`, { [`${action}Result`]: output, ResponseMetadata: { RequestId } }),
  writeError: ({ fault, code, message }, RequestId) =>
    documentOf('ErrorResponse', {
      Error: { Type: fault, Code: code, Message: message, Detail: '' },
      RequestId,
    }),
};

function documentOf(name: string, fields: object): string {
  return `<?xml version="1.0"?><${name} xmlns="${NAMESPACE}">${childrenOf(name, fields)}</${name}>`;
}

function childrenOf(parent: string, fields: object): string {
  return presentIn(fields)
    .flatMap(([name, value]) => elementsOf(parent, name, value))
    .join('');
}

/** A list or a map has no element of its own, only one for each item. */
function elementsOf(parent: string, name: string, value: unknown): string[] {
  if (Array.isArray(value)) return value.map((item) => element(itemName(parent, name), item));
  if (name !== 'Tags' && name !== 'Attributes' && name !== 'MessageAttributes') return [element(name, value)];
  const keyName = name === 'Tags' ? 'Key' : 'Name';
  return presentIn(value as object).map(([key, Value]) =>
    element(itemName(parent, name), { [keyName]: key, Value }),
  );
}

function itemName(parent: string, plural: string): string {
  if (plural === 'Successful' || plural === 'Results') return `${parent}Entry`;
  if (plural === 'Failed') return 'BatchResultErrorEntry';
  return plural === 'queueUrls' ? 'QueueUrl' : plural.slice(0, -1);
}

function element(name: string, value: unknown): string {
  const content = typeof value === 'object' ? childrenOf(name, value ?? {}) : escapedForXml(String(value));
  return `<${name}>${content}</${name}>`;
}

export function escapedForXml(text: string): string {
  return text.replace(ESCAPED, (sign) => ESCAPES[sign] ?? '\ufffd');
}

function presentIn(fields: object): [string, unknown][] {
  return Object.entries(fields).filter(([, value]) => value !== undefined);
}
