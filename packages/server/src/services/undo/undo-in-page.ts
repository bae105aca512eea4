/** An undo from the dashboard. The member does the command's work in one request, so it takes only small ones, and only from history. */
import type { ShownUndo } from '@synod/dashboard/api/calls.ts';
import { escaped } from '@synod/dashboard/text/byte-text.ts';
import type { CallMember, UndoKind } from '../../host/contract/undo.ts';
import type { Host } from '../../host/host.ts';
import { editsOf } from '../../host/page-calls/allowed-actions.ts';
import { actionsOf } from '../../host/page-calls/own-action.ts';
import type { PageCall } from '../../host/page-calls/page-call.ts';
import { PageRefusal } from '../../host/page-calls/page-refusal.ts';
import { CommandFailure } from '../../terminal/commands/command-failure.ts';
import { locate, momentText, undoMomentOf } from './undo-moment.ts';
import { planUndo } from './undo-plan.ts';

/** Of the JSON that one request may read. */
const READ_LENGTH_MAX = 4 * 2 ** 20;

/** The calls for the preview and for the change. */
export function undoInPage(host: Host, kindFor: (call: PageCall) => UndoKind) {
  const answer = (writes: boolean) => (call: PageCall) =>
    undo(host, kindFor(call), call, writes).catch((error) => {
      throw error instanceof CommandFailure ? new PageRefusal(400, `${error.message}.`) : error;
    });
  return [answer(false), editsOf(host, 'path', 'at')('changes were undone', answer(true))] as const;
}

/** A local time is the browser's, and the member may be in another zone. */
function zoneOf({ fields }: PageCall): string | undefined {
  if (!fields.has('zone')) return undefined;
  const timeZone = fields.text('zone');
  try {
    new Intl.DateTimeFormat('en', { timeZone });
    return timeZone;
  } catch {
    throw new PageRefusal(400, 'This member does not know the time zone of your browser. Use `synod undo`.');
  }
}

async function undo(host: Host, kind: UndoKind, call: PageCall, writes: boolean): Promise<ShownUndo> {
  const { fields } = call;
  const subject = kind.open(memberOf(host, call), fields.bytes('path'));
  const place = { nowMs: host.time.nowMs(), zone: zoneOf(call) };
  const { past, now } = await locate(kind, subject, undoMomentOf(fields.text('at'), place));
  if (past === undefined)
    throw new PageRefusal(
      400,
      `The history does not have that moment. \`synod undo ${kind.name}\` reads a backup.`,
    );
  const batches: string[] = [];
  // The guards are those of the preview, so what others have written since then stays.
  const differences = subject.differences(past.position, writes ? fields.count('now') : now);
  const summary = await planUndo(differences, (batch) => batches.push(batch));
  if (writes && summary.total !== fields.count('total'))
    throw new PageRefusal(409, 'The data has changed since the preview. Show the changes again.');
  const left: string[] = [];
  if (writes)
    for (const batch of batches) left.push(...(await subject.write(JSON.parse(batch))).map(escaped));
  return { ...summary, moment: momentText(kind, past), position: past.position, now, left };
}

function memberOf({ calls }: Host, call: PageCall): CallMember {
  let length = 0;
  return async ({ name }, action, input) => {
    await call.turn();
    const output = await actionsOf(calls, name)<never>(call, action, input as object);
    length += JSON.stringify(output).length;
    if (length > READ_LENGTH_MAX)
      throw new PageRefusal(
        413,
        'This is too much data for the dashboard. Use `synod undo`, or a narrower path.',
      );
    return output;
  };
}
