/** Lists of children that are too long to write in one go. */
import { assert } from '@synod/consensus';
import { PERMISSION } from '@synod/coordination/tree/znode.ts';
import type { AnswerPlan, AnswerSteps } from '../../../base/admission/long-answers.ts';
import { JuteWriter } from '../records/jute.ts';
import { REPLIES } from '../records/records.ts';
import { WATCH } from '../watches/watch-table.ts';
import type { ReadContext } from './reads.ts';

/** Names that are written in one step. */
export const CHILDREN_A_STEP = 4_096;
/** What a request keeps for each child until the list is written. */
export const CHILD_BYTES = 8;

/** 0 if the client may not list them. */
export function childCount(path: string, { tree, requester }: ReadContext): number {
  const found = tree.find(path, PERMISSION.read, requester.identities);
  return typeof found === 'number' ? 0 : found.childCount;
}

/** Sets the watch, and takes the children of this moment. The answer is the plan's parts and then the tail. */
export function longChildren(
  { path, watch }: { readonly path: string; readonly watch: boolean },
  withStat: boolean,
  { tree, watches, requester }: ReadContext,
): { readonly plan: AnswerPlan<undefined>; readonly tail: Uint8Array } {
  const stat = tree.find(path, PERMISSION.read, requester.identities);
  assert(typeof stat !== 'number', 'a client that may not list the children has none');
  if (watch) watches.add(path, requester, WATCH.child);
  const tail = new JuteWriter();
  if (withStat) REPLIES.stat.write(tail, { stat });
  const paths = tree.childPaths(path);
  const start = path.length <= 1 ? 1 : path.length + 1;
  // The key names the content, so the version never changes.
  const key = `children ${stat.czxid} ${stat.pzxid} ${stat.cversion} ${path}`;
  return { plan: { key, version: () => 0, begin: () => nameParts(paths, start) }, tail: tail.copy() };
}

function* nameParts(paths: readonly string[], start: number): AnswerSteps<undefined> {
  const writer = new JuteWriter();
  writer.int(paths.length);
  for (const [at, path] of paths.entries()) {
    writer.text(path.slice(start));
    if ((at + 1) % CHILDREN_A_STEP !== 0) continue;
    yield writer.copy();
    writer.truncate(0);
  }
  return { head: undefined, last: writer.copy() };
}
