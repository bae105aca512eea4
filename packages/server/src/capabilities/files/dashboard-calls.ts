/** Buckets with their files, trash and snapshots, and the health of their copies. The actions of `synod files` answer. */

import type { ShownSnapshot, ShownTrash } from '@synod/dashboard/api/application.ts';
import type { ShownBucket, ShownFileStore, ShownFolder } from '@synod/dashboard/api/calls.ts';
import type { DashboardPart } from '../../host/contract/capability.ts';
import type { Host } from '../../host/host.ts';
import { editsOf } from '../../host/page-calls/allowed-actions.ts';
import { ROWS_MAX } from '../../host/page-calls/limits.ts';
import { actionsOf, type OwnAction } from '../../host/page-calls/own-action.ts';
import type { PageCall, PageCallTable } from '../../host/page-calls/page-call.ts';
import { undoInPage } from '../../services/undo/undo-in-page.ts';
import { undoFiles } from './commands/undo-files.ts';
import { downloadTicket, namedFile, namedMoment, uploadTicket } from './dashboard-transfers.ts';

export function dashboardPart(host: Host, isOn: boolean): DashboardPart {
  const ask = actionsOf(host.calls, 'files');
  const [filesUndoPreview, filesUndo] = undoInPage(host, () => undoFiles);
  const calls = {
    filesUndoPreview,
    filesUndo,
    fileStore: (call) => describeFileStore(call, ask),
    folder: (call) => listFolder(call, ask),
    async trash(call) {
      const input = {
        bucket: call.fields.text('bucket'),
        prefix: '',
        from: call.fields.text('from') || undefined,
      };
      const { entries, next } = await ask<{ entries: ShownTrash[]; next?: string }>(call, 'trash', input);
      return { rows: entries, next };
    },
    snapshots: async (call) =>
      (await ask<{ snapshots: ShownSnapshot[] }>(call, 'snapshots', { bucket: call.fields.text('bucket') }))
        .snapshots,
    downloadTicket: (call) => downloadTicket(call, ask),
    ...fileEdits(host, ask),
  } satisfies PageCallTable;
  return { calls, optionalView: isOn ? 'files' : undefined };
}

function fileEdits(host: Host, ask: OwnAction): PageCallTable {
  const [editFile, editSnapshot] = [editsOf(host, 'bucket', 'key'), editsOf(host, 'bucket', 'snapshot')];
  const change = (action: string, inputOf: (call: PageCall) => object) => (call: PageCall) =>
    ask(call, action, inputOf(call)).then(() => ({}));
  const restore = (isFolder: boolean) =>
    change('copy', (call) => ({
      from: namedFile(call),
      to: namedFile(call),
      isFolder,
      at: namedMoment(call),
    }));
  const snapshotOf = ({ fields }: PageCall) => ({
    bucket: fields.text('bucket'),
    name: fields.text('snapshot'),
  });
  return {
    uploadTicket: editFile('an upload began', (call) => uploadTicket(call, ask)),
    removeFile: editFile('a file was deleted', change('remove', namedFile)),
    removeFolder: editFile('a folder was deleted', change('removeFolder', namedFile)),
    restoreFile: editFile('a file was restored', restore(false)),
    restoreFolder: editFile('a folder was restored', restore(true)),
    takeSnapshot: editSnapshot('a snapshot of a bucket was taken', change('createSnapshot', snapshotOf)),
    deleteSnapshot: editSnapshot('a snapshot of a bucket was deleted', change('deleteSnapshot', snapshotOf)),
  };
}

async function describeFileStore(call: PageCall, ask: OwnAction): Promise<ShownFileStore> {
  const { buckets } = await ask<{ buckets: ShownBucket[] }>(call, 'buckets');
  const { members, problems, warnings } = await ask<Omit<ShownFileStore, 'buckets'>>(call, 'health');
  return { buckets, members, problems, warnings };
}

function listFolder(call: PageCall, ask: OwnAction): Promise<ShownFolder> {
  const { fields } = call;
  const snapshot = fields.text('snapshot');
  return ask(call, 'list', {
    bucket: fields.text('bucket'),
    prefix: fields.text('prefix'),
    after: fields.text('after'),
    at: snapshot === '' ? undefined : { snapshot },
    delimiter: '/',
    limit: ROWS_MAX,
  });
}
