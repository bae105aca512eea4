/** AWS JSON 1.0: a header names the action, and bodies are JSON. */

import { JSON_INPUT_RULE, parseJsonInput } from '../../../host/json-input.ts';
import { ACTIONS } from '../actions/action-list.ts';
import { SqsError, shown } from '../model/sqs-error.ts';
import { textOfBody, type WireForm } from './wire-form.ts';

export const TARGET_HEADER = 'x-amz-target';
const TARGET_PREFIX = 'AmazonSQS.';

export const JSON_FORM: WireForm = {
  service: 'sqs',
  contentType: 'application/x-amz-json-1.0',
  read({ headers, method }, body) {
    const target = String(headers[TARGET_HEADER]);
    const action = target.slice(TARGET_PREFIX.length);
    if (method !== 'POST' || !target.startsWith(TARGET_PREFIX) || !ACTIONS.has(action))
      throw new SqsError(
        'UnknownOperationException',
        `Synod does not implement a ${method} of ${shown(target)}. This port takes a POST of an action of Amazon SQS.`,
      );
    const input = parseJsonInput(textOfBody(body) || '{}');
    if (input === undefined) throw new SqsError('InvalidParameterValue', JSON_INPUT_RULE);
    return { action, input };
  },
  writeAnswer: (_, output) => (output === undefined ? '' : JSON.stringify(output)),
  writeError: ({ type, message }) => JSON.stringify({ __type: type, message }),
};
