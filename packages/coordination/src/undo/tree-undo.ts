/** Reads a subtree in pages, as it is and as it was at a checkpoint, and finds the writes that take it back. */
import type { Tree } from '../tree/tree.ts';
import { IMAGE_ROW, type ZnodeImage } from '../tree/tree-history.ts';
import { isSameAcl, isSameData, type TreeReversal } from '../tree/tree-imports.ts';
import { SYSTEM } from '../tree/tree-verdicts.ts';
import { isAtOrBelow, parentEnd, ROOT } from '../tree/znode-paths.ts';
import { LIFETIME } from '../tree/znode-table.ts';
import { type Difference, effectOf } from './differences.ts';

export const PAGE_ROWS_MAX = 1_000;
export const PAGE_BYTES_MAX: number = 512 * 1024;

export interface TreeQuery {
  readonly path: string;
  /** Asks for the images that were saved since this checkpoint. Undefined: for the present. */
  readonly zxid?: number | undefined;
  /** `next` of the page before, which may be from another member. */
  readonly from?: readonly number[] | undefined;
}

export interface TreePage<Row = Uint8Array> {
  /** Of the subtree and its ancestors. */
  readonly images: readonly Row[];
  /** At the checkpoint. */
  readonly lastNumber: number;
  readonly next?: readonly number[];
}

export type ReadTree = (query: TreeQuery) => Promise<TreePage>;
/** By path. */
export type Subtree = ReadonlyMap<string, ZnodeImage>;

/** Undefined: the history does not have the checkpoint. */
export function treePage(tree: Tree, { path, zxid, from }: TreeQuery): TreePage | undefined {
  const lastNumber = zxid === undefined ? 0 : tree.history.lastNumberAt(zxid);
  if (lastNumber === undefined) return undefined;
  const images: Uint8Array[] = [];
  let [rows, bytes] = [0, 0];
  for (const [next, image] of zxid === undefined
    ? tree.images(from?.[0] ?? 0)
    : tree.history.rows(from ?? [zxid])) {
    if (++rows > PAGE_ROWS_MAX || bytes >= PAGE_BYTES_MAX) return { images, lastNumber, next };
    if (image === undefined || isAtOrBelow(image.path, SYSTEM)) continue;
    const row =
      isAtOrBelow(image.path, path) || isAtOrBelow(path, image.path) ? IMAGE_ROW.encode(image) : undefined;
    if (row !== undefined) images.push(row);
    bytes += (row ?? image.data)?.length ?? 0;
  }
  return { images, lastNumber };
}

export async function presentSubtree(read: ReadTree, path: string): Promise<Subtree> {
  return byPath((await readAll(read, { path })).images);
}

/** `now` must have been read before. Then the history has whatever changed while it was read. */
export async function pastSubtree(read: ReadTree, query: TreeQuery, now: Subtree): Promise<Subtree> {
  const { images, lastNumber } = await readAll(read, query);
  // The earliest image of a znode wins.
  return byPath([...now.values(), ...images.reverse()].filter(({ number }) => number <= lastNumber));
}

/**
 * Deletes children before their parents, and creates parents before their children.
 * @param zxid of the tree before `now` was read
 */
export function* treeDifferences(
  top: string,
  trees: Readonly<Record<'past' | 'now', Subtree>>,
  zxid: number,
): Generator<Difference<TreeReversal>> {
  const paths = [...new Set([...trees.past.keys(), ...trees.now.keys()])].sort();
  const lasted = (path: string): boolean => trees.past.has(path) && !isEphemeral(trees.past.get(path));
  const withEphemerals = new Set<string>();
  for (const path of [...paths.filter((one) => !lasted(one)).reverse(), ...paths.filter(lasted)]) {
    const [past, now] = [lasted(path) ? trees.past.get(path) : undefined, trees.now.get(path)];
    // An ancestor is only created, and only for the sake of the subtree.
    if (!isAtOrBelow(path, top) && (now !== undefined || !lasted(top))) continue;
    const isKept = isEphemeral(now) || (past === undefined && withEphemerals.has(path));
    if (isKept) withEphemerals.add(path.slice(0, parentEnd(path)) || ROOT);
    if (
      past === undefined ? now === undefined || isEphemeral(now) : now !== undefined && isAsBefore(past, now)
    )
      continue;
    const write = { path, image: past, seen: now && { zxid, aversion: now.aversion } };
    yield { name: path, effect: isKept ? 'keep' : effectOf({ past, now }), write };
  }
}

async function readAll(read: ReadTree, query: TreeQuery) {
  const images: ZnodeImage[] = [];
  for (let page = await read(query); ; page = await read({ ...query, from: page.next })) {
    images.push(...page.images.map(IMAGE_ROW.decode));
    if (page.next === undefined) return { images, lastNumber: page.lastNumber };
  }
}

function byPath(images: readonly ZnodeImage[]): Subtree {
  return new Map(images.map((image) => [image.path, image]));
}

function isEphemeral(image: ZnodeImage | undefined): boolean {
  return image?.lifetime === LIFETIME.ephemeral;
}

function isAsBefore(past: ZnodeImage, now: ZnodeImage): boolean {
  return isSameData(past, now) && isSameAcl(past, now) && now.creations >= past.creations;
}
