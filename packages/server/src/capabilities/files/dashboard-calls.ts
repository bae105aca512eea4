/** Buckets, the names in them, and the health of their copies. The actions of `synod files` answer. */

import type { ShownBucket, ShownFileStore, ShownFolder } from '@synod/dashboard/api/calls.ts';
import type { DashboardPart } from '../../contract/capability.ts';
import { ROWS_MAX } from '../../dashboard/calls/limits.ts';
import { actionsOf, type OwnAction } from '../../dashboard/calls/own-action.ts';
import type { PageCall, PageCallTable } from '../../dashboard/calls/page-call.ts';
import type { Host } from '../../host/host.ts';

export function dashboardPart(host: Host, isOn: boolean): DashboardPart {
  const ask = actionsOf(host.calls, 'files');
  const calls = {
    fileStore: (call) => describeFileStore(call, ask),
    folder: (call) => listFolder(call, ask),
  } satisfies PageCallTable;
  return { calls, optionalView: isOn ? 'files' : undefined };
}

async function describeFileStore(call: PageCall, ask: OwnAction): Promise<ShownFileStore> {
  const { buckets } = await ask<{ buckets: ShownBucket[] }>(call, 'buckets');
  const { members, problems, warnings } = await ask<Omit<ShownFileStore, 'buckets'>>(call, 'health');
  return { buckets, members, problems, warnings };
}

function listFolder(call: PageCall, ask: OwnAction): Promise<ShownFolder> {
  const { fields } = call;
  return ask(call, 'list', {
    bucket: fields.text('bucket'),
    prefix: fields.text('prefix'),
    after: fields.text('after'),
    delimiter: '/',
    limit: ROWS_MAX,
  });
}
