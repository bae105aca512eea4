/** The settings of queues. */
import { QUEUE_GROUPS_MAX } from '@synod/coordination/queues/limits.ts';
import { booleanOf, countOf, invalid, type Values } from './flag-values.ts';
import type { MemberConfig } from './member-config.ts';

export function sqsSettings(values: Values, listenUrls: readonly string[]): MemberConfig['sqs'] {
  const region = values.of('sqs-region');
  if (!/^[\w-]{1,64}$/.test(region.text)) invalid(region, 'it must be a name such as eu-west-1');
  const account = values.of('sqs-account');
  if (!/^\d{12}$/.test(account.text))
    invalid(account, 'it must have 12 digits; in a file, put them in quotes');
  return {
    listenUrls,
    region: region.text,
    account: account.text,
    groups: countOf(values.of('queue-groups'), 1, QUEUE_GROUPS_MAX),
    allowsUnsigned: booleanOf(values.of('sqs-allow-unsigned')),
    hasCooldowns: booleanOf(values.of('sqs-cooldowns')),
  };
}
