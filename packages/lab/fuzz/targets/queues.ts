/** Targets for the requests of SQS. */
import assert from 'node:assert/strict';
import { inputOfForm } from '../../../server/src/capabilities/queues/http/form-fields.ts';
import { readMessageAttributes } from '../../../server/src/capabilities/queues/model/message-attributes.ts';
import { RequestParameters } from '../../../server/src/capabilities/queues/model/parameters.ts';
import { SqsError } from '../../../server/src/capabilities/queues/model/sqs-error.ts';
import type { FuzzTargets } from '../fuzz-target.ts';

export const QUEUE_TARGETS: FuzzTargets = {
  'sqs-form': {
    samples: [
      'Action=Send+%C3%A9&AttributeName.1=All&Tag.Key=a&Tag.Value=b&SendMessageBatchRequestEntry.1.Id=a',
      ['Name=a.b', 'Value.DataType=Number', 'Value.StringValue=1.5e3']
        .map((field) => `MessageAttribute.1.${field}`)
        .join('&'),
    ],
    words: ['Binary', 'BinaryValue', 'String'],
    refusal: SqsError,
    check(input) {
      const fields = inputOfForm(input.toString());
      assert.equal(Object.getPrototypeOf(fields), Object.prototype);
      if (typeof fields['Action'] === 'string')
        assert.equal(fields['Action'], new URLSearchParams(`&${input}`).getAll('Action').at(-1));
      return readMessageAttributes(new RequestParameters(fields, 'input'));
    },
  },
};
