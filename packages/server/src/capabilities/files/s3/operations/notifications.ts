/** Sets and gives the queues and topics that get a bucket's events. */
import { ATTRIBUTE } from '../../exchange/attribute-names.ts';
import { Markup, toXml } from '../../exchange/xml-writer.ts';
import { readEventRules } from '../rules/event-rules.ts';
import { S3Error } from '../wire/s3-error.ts';
import { documentOf, requireWebVersion, type S3Call } from './s3-call.ts';

const ROOT = 'NotificationConfiguration';
const FOR_MINIO_USERS =
  'Synod sends them only to its own queues and topics, and the last part of an ARN is the name of one. ';

export async function getNotification({ files, place, request }: S3Call): Promise<void> {
  const { attributes } = await files.ask('bucket', place);
  request.sendXml(ROOT, new Markup(attributes[ATTRIBUTE.notification] ?? ''));
}

export async function putNotification(call: S3Call): Promise<void> {
  const { files, place, visitor, member } = call;
  const { rules, fields } = readEventRules(await documentOf(call, ROOT));
  const { attributes } = await files.ask('bucket', place);
  if (rules.length > 0) {
    // Events tell the names of the files.
    await visitor.require('readAll', place);
    await requireWebVersion(call, 'events of buckets');
  }
  for (const target of new Set(rules.map((rule) => rule.target))) {
    const refusal = await member.eventTargetRefusal(target, visitor.user);
    const advice = target.startsWith('arn:minio:') ? FOR_MINIO_USERS : '';
    if (refusal !== undefined)
      throw new S3Error('InvalidArgument', `Events cannot be sent to ${target}: ${advice}${refusal}`);
  }
  const patch = { [ATTRIBUTE.notification]: toXml(fields) || undefined };
  if (rules.length > 0 || ATTRIBUTE.notification in attributes)
    await files.change('setEventRules', { bucket: place.bucket, rules, patch });
  call.exchange.send(200);
}
