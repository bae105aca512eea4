/** LOCK and UNLOCK. A lock is a lease in the replicated state, so every member honours it and it outlives a leader. */
import { randomUUID } from 'node:crypto';
import type { FileLock } from '@synod/coordination/files/model/file-values.ts';
import { refuseXml } from '../exchange/xml-reader.ts';
import { Markup, toXml, type XmlFields } from '../exchange/xml-writer.ts';
import { type DavCall, davDocument, depthOf, requireWritable, sendDocument } from './dav-call.ts';
import { DavError } from './dav-error.ts';
import { exists, requireParent } from './dav-resource.ts';
import { LOCK_SECONDS_MAX } from './limits.ts';

export const SUPPORTED_LOCKS = new Markup(toXml({ 'D:lockentry': [kindOfLock(true), kindOfLock(false)] }));

export async function lock(call: DavCall): Promise<void> {
  const { resource, exchange, manner } = call;
  await requireWritable(call, resource);
  const wanted = await davDocument(call, 'lockinfo');
  if (wanted === undefined) return await refresh(call);
  if (!exists(resource)) requireParent(resource);
  const scope = wanted.child('lockscope')?.elements[0]?.name;
  if ((scope !== 'exclusive' && scope !== 'shared') || wanted.child('locktype')?.child('write') === undefined)
    refuseXml('it needs the locktype write, and the lockscope exclusive or shared');
  const { lock: granted, isCreated } = await call.files.change('lock', {
    ...resource.place,
    user: manner.user,
    lockTokens: manner.lockTokens,
    token: `opaquelocktoken:${randomUUID()}`,
    isExclusive: scope === 'exclusive',
    isDeep: depthOf(call, ['0', 'infinity']) === 'infinity',
    owner: wanted.child('owner')?.serialize() ?? '',
    durationMs: durationMsOf(call),
  });
  exchange.response.setHeader('Lock-Token', `<${granted.token}>`);
  sendLock(call, isCreated ? 201 : 200, granted);
}

export async function unlock(call: DavCall): Promise<void> {
  const { resource, exchange, manner } = call;
  await requireWritable(call, resource);
  // Some clients on Windows leave out the brackets.
  const token = exchange.header('lock-token')?.replace(/^<|>$/g, '');
  if (!token) throw new DavError(400, 'UNLOCK needs a Lock-Token header.');
  if (resource.locks.some((held) => held.token === token && held.user !== manner.user))
    throw new DavError(403, 'The lock belongs to another user. It ends when its client stops refreshing it.');
  await call.files.change('unlock', { ...resource.place, token, user: manner.user });
  exchange.send(204);
}

/** The content of an `activelock` element. */
export function describeLock(
  bucket: string,
  held: FileLock,
  remainingMs = held.expiresMs - Date.now(),
): Markup {
  const before = { ...kindOfLock(held.isExclusive), 'D:depth': held.isDeep ? 'infinity' : '0' };
  const after = {
    'D:timeout': `Second-${Math.max(1, Math.ceil(remainingMs / 1000))}`,
    'D:locktoken': { 'D:href': held.token },
    'D:lockroot': { 'D:href': `/${bucket}/${held.key.split('/').map(encodeURIComponent).join('/')}` },
  };
  return new Markup(toXml(before) + held.owner + toXml(after));
}

async function refresh(call: DavCall): Promise<void> {
  const { resource, manner } = call;
  if (manner.lockTokens.length === 0)
    throw new DavError(400, 'LOCK needs a body, or an If header with the token to refresh.');
  const held = resource.locks.find(
    ({ token, user }) => user === manner.user && manner.lockTokens.includes(token),
  );
  if (held === undefined)
    throw new DavError(
      412,
      'The lock has expired, or belongs to another user or path.',
      'lock-token-matches-request-uri',
    );
  sendLock(
    call,
    200,
    await call.files.change('refreshLock', {
      ...resource.place,
      token: held.token,
      user: manner.user,
      durationMs: durationMsOf(call),
    }),
  );
}

function sendLock(call: DavCall, status: number, held: FileLock): void {
  sendDocument(call.exchange, status, 'prop', {
    'D:lockdiscovery': { 'D:activelock': describeLock(call.resource.place.bucket, held, durationMsOf(call)) },
  });
}

function durationMsOf({ exchange }: DavCall): number {
  const seconds = Number(/^Second-(\d+)/i.exec(exchange.header('timeout') ?? '')?.[1] ?? LOCK_SECONDS_MAX);
  return Math.min(Math.max(seconds, 1), LOCK_SECONDS_MAX) * 1000;
}

function kindOfLock(isExclusive: boolean): XmlFields {
  return {
    'D:lockscope': new Markup(isExclusive ? '<D:exclusive/>' : '<D:shared/>'),
    'D:locktype': new Markup('<D:write/>'),
  };
}
