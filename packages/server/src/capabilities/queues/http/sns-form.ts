/** The protocol of Amazon SNS: forms and XML, in which lists have `member`s and maps have `entry`s. */
import { SqsError, shown } from '../model/sqs-error.ts';
import { TOPIC_ACTIONS } from '../topics/topic-actions.ts';
import { inputOfForm } from './form-fields.ts';
import { formOf, type WireForm } from './wire-form.ts';
import { escapedForXml } from './xml-form.ts';

const NAMESPACE = 'http://sns.amazonaws.com/doc/2010-03-31/';

export const SNS_FORM: WireForm = {
  service: 'sns',
  read(request, body) {
    const input = inputOfForm(formOf(request, body), 'sns');
    const action = input['Action'];
    if (
      typeof action !== 'string' ||
      !TOPIC_ACTIONS.has(action) ||
      !['GET', 'POST'].includes(request.method ?? '')
    )
      throw new SqsError(
        'InvalidAction',
        `Synod does not implement a ${request.method} of ${shown(action)}. Of Amazon SNS it offers topics whose subscribers are queues, and roles decide the rights.`,
      );
    return { action, input };
  },
  ...answersIn(NAMESPACE),
};

/** By the version of the API, or else by the action. @param fields of the query and the body, not parsed */
export function asksForSns(fields: string): boolean {
  const action = /[?&]Action=(\w{1,64})/.exec(fields)?.[1] ?? '';
  return TOPIC_ACTIONS.has(action) || /[?&]Version=2010-03-31(&|$)/.test(fields);
}

export function answersIn(namespace: string): Pick<WireForm, 'contentType' | 'writeAnswer' | 'writeError'> {
  const rootOf = (name: string, fields: object): string =>
    `<?xml version="1.0"?><${name} xmlns="${namespace}">${contentOf(name, fields)}</${name}>`;
  return {
    contentType: 'text/xml',
    writeAnswer: (action, output, RequestId) =>
      rootOf(`${action}Response`, { [`${action}Result`]: output, ResponseMetadata: { RequestId } }),
    writeError: ({ fault, code, message }, RequestId) =>
      rootOf('ErrorResponse', { Error: { Type: fault, Code: code, Message: message }, RequestId }),
  };
}

function contentOf(name: string, value: unknown): string {
  if (typeof value !== 'object' || value === null) return escapedForXml(String(value));
  const pairs = Object.entries(value).filter(([, inner]) => inner !== undefined);
  const children = pairs.map(([key, inner]): [string, unknown] => {
    if (Array.isArray(value)) return ['member', inner];
    return name === 'Attributes' ? ['entry', { key, value: inner }] : [key, inner];
  });
  return children.map(([tag, inner]) => `<${tag}>${contentOf(tag, inner)}</${tag}>`).join('');
}
