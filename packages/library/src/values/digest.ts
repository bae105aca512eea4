/**
 * The number by which members compare a state. It ignores what a fingerprint ignores, and takes time in proportion to the objects and
 * their items, however they refer to each other. Digests are in the log, so the number of a value never changes.
 *
 * An object from which no cycle can be reached has the hash of its parts. The others are *cyclic*. Their hashes begin without their
 * cyclic parts, and take in the hashes of those parts in a few rounds (colour refinement). The digest has each resulting hash once, so
 * it is the same for one shared object and for two equal copies.
 */
import {
  finished,
  type HashedContainer,
  hashOfPrimitive,
  hashOfShape,
  ITEM_BYTES,
  mix,
  sizeOfLeaf,
  takePart,
} from './fingerprint.ts';
import { comparedShapeOf, isObject, ObjectNumbers, type ValueRules } from './shapes.ts';

/** A change goes unnoticed only if it leaves the same surroundings of this depth, as within a long run of equal links in a ring. */
const ROUNDS = 8;

interface Visit extends HashedContainer {
  readonly number: number;
  /** Its label in its parent. */
  readonly label: number;
  sum: number;
  isCyclic: boolean;
}

/** The value must not change until the end. */
export class Digester {
  private readonly rules: ValueRules;
  private readonly visits: Visit[] = [];
  private readonly numbers = new ObjectNumbers();
  /** By number. An object counts as cyclic while it is being visited. */
  private readonly hashes: number[] = [];
  private readonly isCyclic: boolean[] = [];
  /** Each reference between cyclic objects, as parent, label and part. */
  private readonly links: number[] = [];
  private readonly steps = this.run();
  private bytesLeft = 0;

  constructor(value: unknown, rules: ValueRules) {
    this.rules = rules;
    this.enter(0, [value]);
  }

  /** Hashes about this many bytes. @returns the digest at the end */
  next(bytesMax: number): number | undefined {
    this.bytesLeft = bytesMax;
    return this.steps.next().value;
  }

  private *run(): Generator<undefined, number> {
    while (!this.walk()) yield;
    const { hashes, isCyclic, links } = this;
    if (links.length === 0) return finished(hashes[0]!);
    let colours = Int32Array.from(hashes);
    for (let round = 0; round < ROUNDS; round++) {
      const next = new Int32Array(hashes);
      for (let at = 0; at < links.length; at += 3) {
        next[links[at]!]! += mix(links[at + 1]!, colours[links[at + 2]!]!);
        if (--this.bytesLeft <= 0) yield;
      }
      colours = next;
    }
    const sorted = colours.filter((_, number) => isCyclic[number]).sort();
    return finished(
      sorted.reduce((sum, colour, at) => (colour === sorted[at - 1] ? sum : mix(sum, colour)), colours[0]!),
    );
  }

  /** @returns whether all objects have been visited */
  private walk(): boolean {
    const { visits } = this;
    for (; this.bytesLeft > 0 && visits.length > 0; this.bytesLeft -= ITEM_BYTES) {
      const visit = visits.at(-1)!;
      if (visit.at < visit.items.length) takePart(visit, this);
      else {
        visits.pop();
        this.hashes[visit.number] = mix(0, visit.sum);
        this.isCyclic[visit.number] = visit.isCyclic;
        if (visits.length > 0) this.link(visits.at(-1)!, visit.label, visit.number);
      }
    }
    return visits.length === 0;
  }

  add(parent: Visit, label: number, part: unknown): void {
    if (typeof part === 'string') this.bytesLeft -= part.length;
    if (!isObject(part)) parent.sum = (parent.sum + mix(label, hashOfPrimitive(part))) | 0;
    else {
      const number = this.numbers.get(part) ?? this.enter(label, part);
      if (number !== undefined) this.link(parent, label, number);
    }
  }

  /** @returns its number, unless its parts must be visited first */
  private enter(label: number, value: object): number | undefined {
    const shape = comparedShapeOf(value, this.rules);
    const number = this.numbers.add(value);
    const sum = hashOfShape(shape);
    this.hashes.push(sum);
    this.isCyclic.push(shape.kind === 'container');
    this.bytesLeft -= sizeOfLeaf(shape);
    if (shape.kind !== 'container') return number;
    this.visits.push({ number, label, sum, isCyclic: false, tag: shape.tag, items: shape.items, at: 0 });
    return undefined;
  }

  private link(parent: Visit, label: number, number: number): void {
    if (this.isCyclic[number]) {
      parent.isCyclic = true;
      this.links.push(parent.number, label, number);
    } else parent.sum = (parent.sum + mix(label, this.hashes[number]!)) | 0;
  }
}
