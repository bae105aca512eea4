/** MKCOL, DELETE, COPY and MOVE. */

import type { FileWritten, MoveFiles } from '@synod/coordination/files/model/file-changes.ts';
import { FileRefusal } from '@synod/coordination/files/model/file-refusal.ts';
import {
  EMPTY_BODY,
  EMPTY_ETAG,
  type FileAttributes,
  type FilePlace,
} from '@synod/coordination/files/model/file-values.ts';
import { present } from '@synod/coordination/state/present.ts';
import { preconditionFailed } from '../exchange/preconditions.ts';
import { type DavCall, depthOf, requireBucketUnlocked, requireWritable } from './dav-call.ts';
import { DavError } from './dav-error.ts';
import {
  bareResource,
  type DavResource,
  exists,
  findResource,
  hrefOf,
  namesOfUrl,
  requireExisting,
  requireParent,
} from './dav-resource.ts';
import { policyActionsOf } from './policy-actions.ts';

export async function makeFolder(call: DavCall): Promise<void> {
  const { exchange, resource } = call;
  for await (const _ of exchange.body()) throw new DavError(415, 'MKCOL takes no body.');
  if (exists(resource)) throw new FileRefusal('nameTaken', hrefOf(resource));
  const folder = bareResource('folder', resource.names);
  await requireWritable(call, folder);
  if (resource.names.length === 1) await call.files.change('createBucket', { bucket: folder.place.bucket });
  else {
    requireParent(resource);
    await putMarker(call, folder.place, {});
  }
  exchange.send(201);
}

export async function remove(call: DavCall): Promise<void> {
  await requireWritable(call, call.resource);
  requireExisting(call.resource);
  if (call.resource.kind === 'folder') depthOf(call, ['infinity']);
  requireBucketUnlocked(call);
  await removeResource(call, call.resource);
  call.exchange.send(204);
}

export async function move(call: DavCall): Promise<void> {
  const { resource } = call;
  await requireWritable(call, resource);
  if (resource.kind === 'folder') depthOf(call, ['infinity']);
  const { change } = await planTransfer(call);
  if (resource.names.length === 1)
    throw new DavError(403, 'A bucket cannot be moved. Move the folders in it.');
  sendWritten(call, await call.files.change('move', change));
}

export async function copy(call: DavCall): Promise<void> {
  const { resource } = call;
  const { change, destination } = await planTransfer(call);
  if (resource.kind === 'file' || depthOf(call, ['0', 'infinity']) === 'infinity')
    return sendWritten(call, await call.files.change('copy', { ...change, at: resource.place.at }));
  // Depth 0 copies the folder without its entries.
  if (exists(destination)) await removeResource(call, destination);
  await putMarker(call, change.to, resource.names.length === 1 ? {} : resource.attributes);
  call.exchange.send(exists(destination) ? 204 : 201);
}

/** Checks what COPY and MOVE have in common. */
async function planTransfer(
  call: DavCall,
): Promise<{ readonly change: MoveFiles; readonly destination: DavResource }> {
  const { resource, visitor } = call;
  requireExisting(resource);
  const isFolder = resource.kind === 'folder';
  await visitor.require(isFolder ? 'readAll' : 'read', resource.place);
  const overwrite = call.exchange.header('overwrite')?.toUpperCase() ?? 'T';
  if (overwrite !== 'T' && overwrite !== 'F') throw new DavError(400, 'Overwrite must be T or F.');
  const names = destinationOf(call);
  const created = bareResource(resource.kind, names);
  await requireWritable(call, created);
  const destination = await findResource(call.files, names);
  await call.tls.require(call.exchange, [
    ...policyActionsOf('PUT', created),
    ...(exists(destination) ? policyActionsOf('DELETE', destination) : []),
  ]);
  requireParent(destination);
  const shared = Math.min(names.length, resource.names.length);
  if (names.slice(0, shared).every((name, at) => name === resource.names[at]))
    throw new FileRefusal('intoItself');
  if (exists(destination) && overwrite === 'F') throw preconditionFailed();
  if (exists(destination)) await requireWritable(call, destination);
  const to = { ...call.targetOf(created), ifNoneMatch: overwrite === 'F' ? ['*'] : undefined };
  return { change: { ...call.manner, from: call.targetOf(resource), to, isFolder }, destination };
}

/** Only the host's name is compared, because a proxy may change the scheme and the port. */
function destinationOf({ exchange }: DavCall): string[] {
  const url = exchange.header('destination');
  if (url === undefined) throw new DavError(400, 'The request needs a Destination header.');
  const hostname = URL.parse(url)?.hostname;
  const own = ['host', 'x-forwarded-host'].flatMap((name) => exchange.header(name)?.split(',') ?? []);
  if (
    hostname !== undefined &&
    !own.some((host) => URL.parse(`http://${host.trim()}`)?.hostname === hostname)
  )
    throw new DavError(
      502,
      'The Destination is on another server. A proxy must pass on Host or X-Forwarded-Host.',
    );
  return namesOfUrl(url);
}

async function removeResource({ files, manner, targetOf }: DavCall, resource: DavResource): Promise<void> {
  const { bucket, ...removal } = targetOf(resource);
  if (removal.key === '') return await files.change('deleteBucket', { bucket });
  if (resource.kind === 'folder')
    return await files.change('removeFolder', { bucket, key: removal.key, ...manner });
  const { outcome } = present(
    (await files.change('remove', { bucket, files: [removal], ...manner }))[0],
    'each removal has an outcome',
  );
  if (outcome !== 'removed')
    throw new FileRefusal(outcome === 'absent' ? 'noSuchKey' : outcome, hrefOf(resource));
}

function putMarker(
  { files, manner }: DavCall,
  { bucket, key }: FilePlace,
  attributes: FileAttributes,
): Promise<FileWritten> {
  return files.change('put', { bucket, key, ...manner, body: EMPTY_BODY, etag: EMPTY_ETAG, attributes });
}

function sendWritten({ exchange }: DavCall, { hasReplaced }: FileWritten): void {
  exchange.send(hasReplaced ? 204 : 201);
}
