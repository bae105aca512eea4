/** /v1/event: short messages from one client to all others. */
import { randomBytes } from 'node:crypto';
import {
  type Catalogue,
  type CatalogueEvent,
  type CatalogueService,
  catalogueModule,
  type HeardEvent,
  type Stored,
} from '@synod/coordination';
import { type ConsulAnswer, json } from '../calls/answer.ts';
import type { ConsulCall } from '../calls/consul-call.ts';
import { ConsulError } from '../calls/consul-error.ts';
import { refusalError } from '../calls/refusal-error.ts';
import type { ConsulRoute } from '../calls/route.ts';
import { uuidOf } from '../calls/uuid.ts';
import { RegularExpression } from '../filter/regular-expression.ts';
import { nodeOfCall } from './agent-node.ts';
import type { Json } from './answers.ts';
import { required } from './catalogue-reading.ts';

export const EVENT_ROUTES: readonly ConsulRoute[] = [
  { method: 'PUT', path: '/v1/event/fire/*name', access: 'user', handler: fire },
  { method: 'GET', path: '/v1/event/list', access: 'user', handler: list },
];

/** A longer payload is refused. */
const PAYLOAD_BYTES_MAX = 512;

async function fire(call: ConsulCall): Promise<ConsulAnswer> {
  const name = required(call, 'name', 'name');
  const { body, query } = call;
  if (body.length > PAYLOAD_BYTES_MAX)
    throw new ConsulError(500, `user event exceeds the limit of ${PAYLOAD_BYTES_MAX} bytes`);
  const event: CatalogueEvent = {
    seed: randomBytes(8).toString('hex'),
    name,
    payload: Buffer.from(body).toString('latin1'),
    nodeFilter: query.get('node') ?? '',
    serviceFilter: query.get('service') ?? '',
    tagFilter: query.get('tag') ?? '',
  };
  audienceOf(event);
  const result = await call.submit(catalogueModule, { module: 'catalogue', kind: 'announce', event });
  if (result.kind === 'failure') throw refusalError(result.reason.code);
  if (result.kind !== 'catalogueChanged') throw new Error(`an event was answered with ${result.kind}`);
  return json(eventAnswer({ ...event, index: result.index }, 0));
}

function list(call: ConsulCall): Promise<ConsulAnswer> {
  const name = call.query.get('name') ?? '';
  const node = nodeOfCall(call).facts.name;
  return call.readState(catalogueModule, (catalogue, permits) => {
    const found = catalogue.events.filter(
      (event) =>
        (name === '' || event.name === name) &&
        permits.sees('event', event.name) &&
        audienceOf(event)(catalogue, node),
    );
    return {
      answer: json(
        found.map((event) => eventAnswer(event, event.index)),
        { index: found.at(-1)?.index ?? 1 },
      ),
      topics: ['events'],
    };
  });
}

type Audience = (catalogue: Catalogue, node: string) => boolean;

/** Kept so that the filters of an event are compiled once. */
const audiences = new WeakMap<CatalogueEvent, Audience>();

/** Tells whether an event is meant for a node. @throws ConsulError if its filters are not valid */
function audienceOf(event: CatalogueEvent): Audience {
  const known = audiences.get(event);
  if (known !== undefined) return known;
  const { serviceFilter, tagFilter } = event;
  if (tagFilter !== '' && serviceFilter === '')
    throw new ConsulError(500, 'Cannot provide tag filter without service filter');
  const [nodes, services, tags] = [
    compiled(event, 'node'),
    compiled(event, 'service'),
    compiled(event, 'tag'),
  ];
  const isMeant = ({ facts }: Stored<CatalogueService>): boolean =>
    services.test(facts.name) && (tagFilter === '' || facts.tags.some((tag) => tags.test(tag)));
  const audience: Audience = (catalogue, node) =>
    nodes.test(node) && (serviceFilter === '' || catalogue.servicesOn(node).some(isMeant));
  audiences.set(event, audience);
  return audience;
}

function compiled(event: CatalogueEvent, kind: 'node' | 'service' | 'tag'): RegularExpression {
  try {
    return new RegularExpression(event[`${kind}Filter`]);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw new ConsulError(500, `Invalid ${kind} filter: ${error.message}`);
  }
}

/** Clients get the index of an event by an exclusive or of its id's halves. */
function eventAnswer(event: HeardEvent, time: number): Json {
  const second = BigInt(`0x${event.seed}`) ^ BigInt(event.index);
  return {
    ID: uuidOf(event.seed + second.toString(16).padStart(16, '0')),
    Name: event.name,
    Payload: event.payload === '' ? null : Buffer.from(event.payload, 'latin1').toString('base64'),
    NodeFilter: event.nodeFilter,
    ServiceFilter: event.serviceFilter,
    TagFilter: event.tagFilter,
    Version: 1,
    LTime: time,
  };
}
