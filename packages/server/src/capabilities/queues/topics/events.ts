/** CheckEventTarget and DeliverEvents, by which another part of a member puts its events into a queue or topic. */
import { MESSAGE_ID_BYTES } from '@synod/coordination/queues/queue-commands.ts';
import { present } from '@synod/coordination/state/present.ts';
import { demand, digestOf } from '../actions/action-call.ts';
import { RequestParameters } from '../model/parameters.ts';
import { entrancesOf } from '../model/queue-definition.ts';
import { isFifoName, nameInArn } from '../model/queue-names.ts';
import { missing } from '../model/sqs-error.ts';
import { commitPublications, fanOut, publicationOf, rawForm, type TopicMessage } from './fan-out.ts';
import { demandTopic, type TopicAction, type TopicCall } from './topic-call.ts';
import { invalidParameter, topicNameIn } from './topic-names.ts';

/** The events of one command, unless a single one is larger. */
const BUNDLE = { count: 100, bytes: 64 * 1024 };

interface EventTarget {
  readonly kind: 'queue' | 'topic';
  readonly name: string;
}

/** Only the member itself and root may call these. */
export const EVENT_ACTIONS: ReadonlyMap<string, TopicAction> = new Map([
  ['CheckEventTarget', checkEventTarget],
  ['DeliverEvents', deliverEvents],
]);

async function checkEventTarget(call: TopicCall): Promise<undefined> {
  const { member, input } = call;
  const { kind, name } = targetOf(input);
  const user = input.text('User') ?? call.user;
  if (user !== undefined) (kind === 'queue' ? demand : demandTopic)({ ...call, user }, name, 'write');
  await (kind === 'queue' ? member.broker : call.topics).current(name);
}

async function deliverEvents(call: TopicCall): Promise<undefined> {
  const { broker } = call.member;
  const { kind, name } = targetOf(call.input);
  const stream = digestOf(call.input.requiredText('Source'), kind, name);
  const origin = { invocation: '', stream };
  const bundles = bundlesOf(readEvents(call, stream, isFifoName(name)));
  if (kind === 'topic') {
    const topic = await call.topics.current(name);
    for (const events of bundles) await fanOut(call, topic, events, origin);
    return;
  }
  const queue = await broker.current(name);
  const group = present(entrancesOf(queue.definition)[0], 'a queue has a group');
  const to = [broker.addressFrom(group, queue)];
  for (const events of bundles) {
    const publications = events.map((event) => publicationOf(event, [rawForm(event, to)]));
    await commitPublications(broker, { group, to }, publications, origin);
  }
}

function targetOf(input: RequestParameters): EventTarget {
  const arn = input.requiredText('TargetArn');
  const queue = nameInArn(arn);
  if (queue !== undefined) return { kind: 'queue', name: queue };
  if (arn.split(':')[2] === 'sns') return { kind: 'topic', name: topicNameIn(arn, 'TargetArn') };
  throw invalidParameter('TargetArn', 'Give the ARN of a queue or of a topic');
}

function readEvents({ input, member, sender }: TopicCall, stream: string, isFifo: boolean): TopicMessage[] {
  let last = -1;
  return input.list('Events').map((given) => {
    const event = new RequestParameters(given, 'Events');
    const sequence = event.whole('Sequence', { min: last + 1, max: Number.MAX_SAFE_INTEGER });
    if (sequence === undefined) throw missing('Sequence');
    last = sequence;
    return {
      id: Buffer.from(digestOf(stream, sequence), 'latin1').subarray(0, MESSAGE_ID_BYTES),
      sequence,
      sentMs: member.broker.time.nowMs(),
      sender,
      groupId: isFifo ? groupIdOf(event.text('Group') || 'default') : undefined,
      deduplicationId: undefined,
      traceHeader: undefined,
      attributes: [],
      body: Buffer.from(event.requiredText('Body')),
      subject: event.text('Subject'),
      priority: 0,
    };
  });
}

/** A source may name a group by any text, such as the key of a file. */
function groupIdOf(text: string): string {
  return /^[!-~]{1,128}$/.test(text) ? text : Buffer.from(digestOf(text), 'latin1').toString('hex');
}

function bundlesOf(events: readonly TopicMessage[]): TopicMessage[][] {
  const bundles: TopicMessage[][] = [];
  let bytes = 0;
  for (const event of events) {
    const last = bundles.at(-1);
    bytes += event.body.length;
    if (last !== undefined && last.length < BUNDLE.count && bytes <= BUNDLE.bytes) last.push(event);
    else {
      bundles.push([event]);
      bytes = event.body.length;
    }
  }
  return bundles;
}
