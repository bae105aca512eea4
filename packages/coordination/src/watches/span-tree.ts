/**
 * An interval tree, to find the spans that contain a key: a balanced search tree (AVL) of distinct spans by their
 * start, where every subtree knows the furthest end of its spans. Finding k of n spans costs about k + log n steps,
 * as long as spans nest like prefixes.
 */
import { ALL_AFTER, type Key, type KeySpan } from '../state/values.ts';

interface Branch<Value> {
  readonly from: Key;
  /** Exclusive; ALL_AFTER: no end. */
  readonly to: Key;
  readonly value: Value;
  left: Branch<Value> | undefined;
  right: Branch<Value> | undefined;
  /** The height of the subtree. Those of left and right differ by at most one. */
  height: number;
  /** The furthest `to` in the subtree. */
  reach: Key;
}

export class SpanTree<Value> {
  private root: Branch<Value> | undefined;

  get isEmpty(): boolean {
    return this.root === undefined;
  }

  /** The longest path from the root to a leaf. */
  get height(): number {
    return heightOf(this.root);
  }

  get(from: Key, to: Key): Value | undefined {
    let branch = this.root;
    while (branch !== undefined) {
      const order = compareSpans(from, to, branch);
      if (order === 0) return branch.value;
      branch = order < 0 ? branch.left : branch.right;
    }
    return undefined;
  }

  /** Adds a span that is not in the tree. */
  add(from: Key, to: Key, value: Value): void {
    this.root = insert(this.root, {
      from,
      to,
      value,
      left: undefined,
      right: undefined,
      height: 1,
      reach: to,
    });
  }

  /** Removes a span if it is in the tree. */
  remove(from: Key, to: Key): void {
    this.root = remove(this.root, from, to);
  }

  /** Appends the value of every span that contains the key. */
  collect(key: Key, into: Value[]): void {
    collect(this.root, key, undefined, into);
  }

  /** Appends the value of every span that contains any key of this one. */
  collectOverlapping({ from, to }: KeySpan, into: Value[]): void {
    collect(this.root, from, to, into);
  }
}

/** Whether a span that ends at `to` goes past the key. */
function endsAfter(to: Key, key: Key): boolean {
  return to === ALL_AFTER || key < to;
}

function further(a: Key, b: Key): Key {
  if (a === ALL_AFTER || b === ALL_AFTER) return ALL_AFTER;
  return a < b ? b : a;
}

function compareSpans(from: Key, to: Key, branch: Branch<unknown>): number {
  if (from !== branch.from) return from < branch.from ? -1 : 1;
  if (to !== branch.to) return to < branch.to ? -1 : 1;
  return 0;
}

function collect<Value>(
  branch: Branch<Value> | undefined,
  first: Key,
  to: KeySpan['to'],
  into: Value[],
): void {
  while (branch !== undefined && endsAfter(branch.reach, first)) {
    collect(branch.left, first, to, into);
    // All spans to the right begin after the last key, too.
    if (to === undefined ? first < branch.from : !endsAfter(to, branch.from)) return;
    if (endsAfter(branch.to, first)) into.push(branch.value);
    branch = branch.right;
  }
}

function insert<Value>(branch: Branch<Value> | undefined, added: Branch<Value>): Branch<Value> {
  if (branch === undefined) return added;
  if (compareSpans(added.from, added.to, branch) < 0) branch.left = insert(branch.left, added);
  else branch.right = insert(branch.right, added);
  return balance(branch);
}

function remove<Value>(branch: Branch<Value> | undefined, from: Key, to: Key): Branch<Value> | undefined {
  if (branch === undefined) return undefined;
  const order = compareSpans(from, to, branch);
  if (order < 0) branch.left = remove(branch.left, from, to);
  else if (order > 0) branch.right = remove(branch.right, from, to);
  else {
    if (branch.left === undefined) return branch.right;
    if (branch.right === undefined) return branch.left;
    const successor = leftmost(branch.right);
    successor.right = remove(branch.right, successor.from, successor.to);
    successor.left = branch.left;
    return balance(successor);
  }
  return balance(branch);
}

function leftmost<Value>(branch: Branch<Value>): Branch<Value> {
  while (branch.left !== undefined) branch = branch.left;
  return branch;
}

const heightOf = (branch: Branch<unknown> | undefined): number => branch?.height ?? 0;

/** Balances a branch whose subtrees are balanced and differ by at most two in height. @returns the new top of the branch */
function balance<Value>(branch: Branch<Value>): Branch<Value> {
  const lean = heightOf(branch.left) - heightOf(branch.right);
  if (lean > 1) {
    const left = branch.left!;
    if (heightOf(left.left) < heightOf(left.right)) branch.left = rotateLeft(left);
    return rotateRight(branch);
  }
  if (lean < -1) {
    const right = branch.right!;
    if (heightOf(right.right) < heightOf(right.left)) branch.right = rotateRight(right);
    return rotateLeft(branch);
  }
  measure(branch);
  return branch;
}

function rotateRight<Value>(branch: Branch<Value>): Branch<Value> {
  const top = branch.left!;
  branch.left = top.right;
  top.right = branch;
  measure(branch);
  measure(top);
  return top;
}

function rotateLeft<Value>(branch: Branch<Value>): Branch<Value> {
  const top = branch.right!;
  branch.right = top.left;
  top.left = branch;
  measure(branch);
  measure(top);
  return top;
}

function measure(branch: Branch<unknown>): void {
  const { left, right } = branch;
  branch.height = 1 + Math.max(heightOf(left), heightOf(right));
  let reach = branch.to;
  if (left !== undefined) reach = further(reach, left.reach);
  if (right !== undefined) reach = further(reach, right.reach);
  branch.reach = reach;
}
