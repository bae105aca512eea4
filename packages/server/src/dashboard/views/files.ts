/** Buckets, the names in them, and the health of their copies. The actions of `synod files` answer. */
import type { ShownBucket, ShownFileStore, ShownFolder } from '@synod/dashboard/api/calls.ts';
import { ROWS_MAX } from '../calls/limits.ts';
import type { OwnAction } from '../calls/own-action.ts';
import type { PageCall } from '../calls/page-call.ts';

export async function describeFileStore(call: PageCall, ask: OwnAction): Promise<ShownFileStore> {
  const { buckets } = await ask<{ buckets: ShownBucket[] }>(call, 'buckets');
  const { members, problems, warnings } = await ask<Omit<ShownFileStore, 'buckets'>>(call, 'health');
  return { buckets, members, problems, warnings };
}

export function listFolder(call: PageCall, ask: OwnAction): Promise<ShownFolder> {
  const { fields } = call;
  return ask(call, 'list', {
    bucket: fields.text('bucket'),
    prefix: fields.text('prefix'),
    after: fields.text('after'),
    delimiter: '/',
    limit: ROWS_MAX,
  });
}
