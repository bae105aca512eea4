/**
 * The shape of the key index: a B-tree whose leaves are blocks of entries. Every node sums up the keys below it. So a read can count
 * or skip all of them without visiting one.
 */
import { ALL_AFTER, type Key } from '../state/values.ts';

export const BLOCK_ENTRIES_MAX = 128;
const BRANCH_CHILDREN_MAX = 16;
/** Nodes of a new tree have room for more. */
export const PLANTED_ENTRIES = 96;
const PLANTED_CHILDREN = 12;
const NO_REVISION = -1;

export type TreeNode = Block | Branch;

abstract class Summary {
  parent: Branch | undefined = undefined;
  /** The node has the keys from this one up to the `from` of the next node. */
  from: Key;
  /** How many of the keys exist now. */
  live = 0;
  /** The revision of the last change of a key. Compaction does not lower it. */
  lastChange = 0;
  /** No key was created or deleted after this revision. */
  lastTurnover = 0;
  /** The last count of an earlier revision. The pages of a list all ask for the same one. */
  countedRevision = NO_REVISION;
  counted = 0;

  constructor(from: Key) {
    this.from = from;
  }

  /** How many of the keys existed at a revision. Undefined: they must be counted. */
  liveAt(revision: number): number | undefined {
    if (revision >= this.lastTurnover) return this.live;
    return revision === this.countedRevision ? this.counted : undefined;
  }

  /** Begins the sums again, for a node that gets other keys. */
  clear(lastTurnover: number): void {
    this.live = 0;
    this.lastChange = 0;
    this.lastTurnover = lastTurnover;
    this.countedRevision = NO_REVISION;
  }

  include(live: number, lastChange: number): void {
    this.live += live;
    if (lastChange > this.lastChange) this.lastChange = lastChange;
  }
}

export class Block extends Summary {
  /** The first `size` are in use, in key order. */
  readonly addresses = new Uint32Array(BLOCK_ENTRIES_MAX);
  size = 0;
  /** Keys that `live` no longer counts, and whose entries do not know that yet. */
  deletion: BlockDeletion | undefined = undefined;

  /** @param births keys created, or less than 0 for keys deleted */
  noteChange(revision: number, births: number): void {
    for (let node: TreeNode | undefined = this; node !== undefined; node = node.parent) {
      node.include(births, revision);
      if (births !== 0) node.lastTurnover = node.lastChange;
    }
  }
}

/** The entries of a block from `from` to before `to`. */
export interface BlockPart {
  readonly block: Block;
  readonly from: number;
  readonly to: number;
}

export interface BlockDeletion extends BlockPart {
  readonly revision: number;
  readonly firstSub: number;
  /** Undefined: all keys of the part. */
  readonly keys?: readonly Key[];
}

export class Branch extends Summary {
  /** In key order, and never empty. */
  children: TreeNode[] = [];

  /** The position of the child that has a key. */
  positionOf(key: Key): number {
    let position = 0;
    for (let last = this.children.length - 1; position < last; ) {
      const middle = (position + last + 1) >>> 1;
      if (this.children[middle]!.from <= key) position = middle;
      else last = middle - 1;
    }
    return position;
  }

  adopt(children: TreeNode[]): this {
    this.children = children;
    this.clear(Math.max(...children.map((child) => child.lastTurnover)));
    for (const child of children) {
      child.parent = this;
      this.include(child.live, child.lastChange);
    }
    return this;
  }
}

export class BlockTree {
  /** Only the first block may be empty. */
  root: TreeNode = new Block('' as Key);

  /** Replaces all blocks. @param nodes in key order, and not none */
  plant(nodes: TreeNode[]): void {
    nodes[0]!.from = '' as Key;
    this.root = nodes[0]!;
    if (nodes.length === 1) return;
    const branches: Branch[] = [];
    for (let at = 0; at < nodes.length; at += PLANTED_CHILDREN)
      branches.push(new Branch(nodes[at]!.from).adopt(nodes.slice(at, at + PLANTED_CHILDREN)));
    this.plant(branches);
  }

  blockOf(key: Key): Block {
    let node = this.root;
    while (node instanceof Branch) node = node.children[node.positionOf(key)]!;
    return node;
  }

  /** Adds a node that has taken over the upper keys of `lower`. */
  addAfter(lower: TreeNode, upper: TreeNode): void {
    const { parent } = lower;
    if (parent === undefined) {
      this.root = new Branch(lower.from).adopt([lower, upper]);
      return;
    }
    const { children } = parent;
    children.splice(children.indexOf(lower) + 1, 0, upper);
    upper.parent = parent;
    if (children.length < BRANCH_CHILDREN_MAX) return;
    const moved = children.splice(children.length >>> 1);
    this.addAfter(parent.adopt(children), new Branch(moved[0]!.from).adopt(moved));
  }

  /** Removes a node without keys, unless it is the first. A neighbour takes over its span. */
  remove(node: TreeNode): void {
    const { parent, from } = node;
    if (parent === undefined || from === '') return;
    const { children } = parent;
    children.splice(children.indexOf(node), 1);
    if (children.length === 0) this.remove(parent);
    else
      for (let first: TreeNode = parent; first instanceof Branch; first = first.children[0]!)
        first.children[0]!.from = parent.from;
  }
}

/** The first key after the span of a node. Undefined: the node is the last. */
export function endOf(node: TreeNode): Key | undefined {
  const { parent } = node;
  if (parent === undefined) return undefined;
  return parent.children[parent.children.indexOf(node) + 1]?.from ?? endOf(parent);
}

/** Whether all keys of a node are in a span. */
export function liesWithin(node: TreeNode, from: Key, to: Key): boolean {
  if (node.from < from) return false;
  if (to === ALL_AFTER) return true;
  const end = endOf(node);
  return end !== undefined && end <= to;
}

/** The children that may have keys of a span. */
export function childrenIn(branch: Branch, from: Key, to: Key): TreeNode[] {
  const end = to === ALL_AFTER ? undefined : branch.positionOf(to) + 1;
  return branch.children.slice(branch.positionOf(from), end);
}
