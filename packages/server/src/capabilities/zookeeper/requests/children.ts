/** Reads whose answers may be large. A list of children may also be too long to write in one go. */
import type { TreeReading } from '@synod/coordination/tree/tree-reading.ts';
import { PERMISSION, type ZnodeStat } from '@synod/coordination/tree/znode.ts';
import type { AnswerPlan, AnswerSteps } from '../../../base/admission/long-answers.ts';
import { ERROR } from '../records/error-codes.ts';
import { JuteWriter } from '../records/jute.ts';
import { REPLIES } from '../records/records.ts';
import { WATCH } from '../watches/watch-table.ts';
import { type ReadContext, writeData } from './reads.ts';

/** Names that are written in one step. */
export const CHILDREN_A_STEP = 4_096;
/** What a request keeps for each child until the list is written. */
export const CHILD_BYTES = 8;

export interface AskedZnode {
  readonly path: string;
  readonly watch: boolean;
}

export interface Listing {
  /** The znodes whose children it lists. */
  readonly paths: readonly string[];
  /** The size of the znodes' data in the answer, if it were written now. */
  dataBytes(context: ReadContext): number;
  /** As a `Read`, but the names may be left to `names`. */
  write(context: ReadContext, names: NameWriter): number;
}

/** The children of one moment. */
interface ChildList {
  /** Equal for equal lists. */
  readonly key: string;
  readonly paths: readonly string[];
  /** Where the name begins in each path. */
  readonly start: number;
  readonly bytes: number;
}

/** Many clients list the same znode when it has changed. */
const lastLists = new WeakMap<TreeReading, WeakRef<ChildList>>();

/** Writes an answer. It can leave gaps for names, and fill them later. */
export class NameWriter {
  readonly writer: JuteWriter;
  private readonly leavesGaps: boolean;
  private readonly gaps: { readonly at: number; readonly list: ChildList }[] = [];
  private gapBytes = 0;
  private lists: Map<string, ChildList> | undefined;

  /** Without a writer, it leaves gaps. */
  constructor(writer?: JuteWriter) {
    this.writer = writer ?? new JuteWriter();
    this.leavesGaps = writer === undefined;
  }

  get length(): number {
    return this.writer.length + this.gapBytes;
  }

  /** Sets the watch too. @returns an error if it has written nothing */
  children({ path, watch }: AskedZnode, { tree, watches, requester }: ReadContext): ZnodeStat | number {
    const stat = tree.find(path, PERMISSION.read, requester.identities);
    if (typeof stat === 'number') return stat;
    if (watch && !watches.add(path, requester, WATCH.child)) return ERROR.quotaExceeded;
    if (this.leavesGaps) {
      this.lists ??= new Map();
      const list = this.lists.get(path) ?? listOf(tree, path, stat);
      this.lists.set(path, list);
      this.gaps.push({ at: this.writer.length, list });
      this.gapBytes += list.bytes;
    } else REPLIES.children.write(this.writer, { children: tree.childNames(path) });
    return stat;
  }

  /** The answer is the plan's parts and then the tail. */
  inSteps(): { readonly plan: AnswerPlan<undefined>; readonly tail: Uint8Array } {
    const { gaps } = this;
    const bytes = this.writer.copy();
    const end = gaps.at(-1)!.at;
    function* steps(): AnswerSteps<undefined> {
      for (const [number, { at, list }] of gaps.entries()) {
        yield bytes.subarray(gaps[number - 1]?.at ?? 0, at);
        yield* nameParts(list);
      }
      return { head: undefined };
    }
    // The key names the content, so the version never changes.
    const key = end === 0 ? gaps[0]!.list.key : undefined;
    return { plan: { key, version: () => 0, begin: steps }, tail: bytes.subarray(end) };
  }
}

/** getChildren, or getChildren2. */
export function childListing(asked: AskedZnode, withStat: boolean): Listing {
  return {
    paths: [asked.path],
    dataBytes: () => 0,
    write(context, names) {
      const stat = names.children(asked, context);
      if (typeof stat === 'number') return stat;
      if (withStat) REPLIES.stat.write(names.writer, { stat });
      return ERROR.ok;
    },
  };
}

/** getData. */
export function dataListing(asked: AskedZnode): Listing {
  return {
    paths: [],
    dataBytes: (context) => dataBytesOf(asked, context),
    write: (context, { writer }) => writeData(asked, context, writer),
  };
}

export function dataBytesOf({ path }: AskedZnode, { tree, requester }: ReadContext): number {
  const found = tree.find(path, PERMISSION.read, requester.identities);
  return typeof found === 'number' ? 0 : (found.data?.length ?? 0);
}

/** Those that the client may list. */
export function childCount(paths: Iterable<string>, { tree, requester }: ReadContext): number {
  let count = 0;
  for (const path of paths) {
    const found = tree.find(path, PERMISSION.read, requester.identities);
    if (typeof found !== 'number') count += found.childCount;
  }
  return count;
}

function listOf(tree: TreeReading, path: string, { czxid, pzxid, cversion }: ZnodeStat): ChildList {
  const key = `children ${czxid} ${pzxid} ${cversion} ${path}`;
  const last = lastLists.get(tree)?.deref();
  if (last?.key === key) return last;
  const paths = tree.childPaths(path);
  const start = path.length <= 1 ? 1 : path.length + 1;
  const list = { key, paths, start, bytes: paths.reduce((sum, { length }) => sum + 4 + length - start, 4) };
  lastLists.set(tree, new WeakRef(list));
  return list;
}

function* nameParts({ paths, start }: ChildList): Generator<Uint8Array, void, void> {
  const writer = new JuteWriter();
  writer.int(paths.length);
  for (const [at, path] of paths.entries()) {
    writer.text(path.slice(start));
    if ((at + 1) % CHILDREN_A_STEP !== 0) continue;
    yield writer.copy();
    writer.truncate(0);
  }
  yield writer.copy();
}
