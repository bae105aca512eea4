/** What the methods of WebDAV do, in the terms of a bucket's policy. */
import type { PolicyAction } from '../access/tls-guard.ts';
import type { DavResource } from './dav-resource.ts';

/** By method. All others write. */
const OBJECT_ACTIONS: Readonly<Record<string, readonly string[]>> = {
  GET: ['GetObject'],
  HEAD: ['GetObject'],
  PROPFIND: ['GetObject'],
  COPY: ['GetObject'],
  MOVE: ['GetObject', 'DeleteObject'],
  DELETE: ['DeleteObject'],
};
const READS = ['GET', 'HEAD', 'PROPFIND'];

export function policyActionsOf(method: string, { kind, place }: DavResource): PolicyAction[] {
  const isFolder = kind === 'folder';
  if (isFolder && READS.includes(method)) return [{ action: 'ListBucket', place: { ...place, key: '' } }];
  if (method === 'DELETE' && place.key === '') return [{ action: 'DeleteBucket', place }];
  return (OBJECT_ACTIONS[method] ?? ['PutObject']).map((action) => ({ action, place, isFolder }));
}
