/** The flags of queues. */

import { QUEUE_GROUPS_MAX } from '@synod/coordination/queues/limits.ts';
import { type FlagReader, flag } from '../../base/flags/flag-table.ts';
import { booleanOf, countOf, invalid, optionalUrlsOf } from '../../base/flags/flag-values.ts';
import type { ConfigureContext, Configured } from '../../host/contract/capability.ts';
import { DEFAULT_ACCOUNT } from '../../services/access-keys/caller-identity.ts';
import type { SqsSettings } from './model/settings.ts';

export const QUEUE_FLAGS = {
  'listen-sqs-urls': flag({
    kind: 'urls',
    scope: 'remembered',
    help: 'addresses to listen on for clients of Amazon SQS; empty: none',
  }),
  'sqs-region': flag({
    kind: 'string',
    default: 'us-east-1',
    scope: 'cluster',
    mustMatch: true,
    help: 'the region in the ARNs of queues',
  }),
  'sqs-account': flag({
    kind: 'string',
    default: DEFAULT_ACCOUNT,
    scope: 'cluster',
    mustMatch: true,
    help: 'the account in the URLs and ARNs of queues',
  }),
  'sqs-allow-unsigned': flag({
    kind: 'boolean',
    default: 'false',
    scope: 'cluster',
    help: 'serve SQS clients on other machines although the cluster has no access keys',
  }),
  'sqs-cooldowns': flag({
    kind: 'boolean',
    default: 'false',
    scope: 'cluster',
    help: 'as AWS, refuse a second purge, or the name of a deleted queue, for 60 seconds',
  }),
  'queue-names-in-metrics': flag({
    kind: 'boolean',
    default: 'false',
    scope: 'cluster',
    help: 'name queues in the metrics although authentication is on',
  }),
  'queue-groups': flag({
    kind: 'count',
    default: '2',
    scope: 'cluster',
    mustMatch: true,
    help: 'how many replicated logs new queues are spread over',
  }),
};

type Values = FlagReader<typeof QUEUE_FLAGS>;

/** Queues are never off: any member may become a host of their groups. */
export function configureQueues(
  values: Values,
  { isEncryptedAtRest }: ConfigureContext,
): Configured<SqsSettings> {
  const listenUrls = optionalUrlsOf(values.of('listen-sqs-urls'));
  const region = values.of('sqs-region');
  if (!/^[\w-]{1,64}$/.test(region.text)) invalid(region, 'it must be a name such as eu-west-1');
  const account = values.of('sqs-account');
  if (!/^\d{12}$/.test(account.text))
    invalid(account, 'it must have 12 digits; in a file, put them in quotes');
  const settings = {
    listenUrls,
    region: region.text,
    isEncryptedAtRest,
    account: account.text,
    groups: countOf(values.of('queue-groups'), 1, QUEUE_GROUPS_MAX),
    allowsUnsigned: booleanOf(values.of('sqs-allow-unsigned')),
    hasCooldowns: booleanOf(values.of('sqs-cooldowns')),
    publishesNames: booleanOf(values.of('queue-names-in-metrics')),
  };
  return { settings, urls: listenUrls };
}
