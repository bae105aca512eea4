/** The ids of the latest commands, with their outcomes. Which ids are remembered depends only on the log. */

import type { ClassTable } from '../values/classes.ts';
import { asBuffer, decodeValue, encodeValue } from '../values/encoding.ts';
import { resultRules } from '../values/results.ts';
import { REMEMBERED_RESULT_BYTES_MAX } from './limits.ts';

export type CommandOutcome =
  | { readonly kind: 'done' | 'thrown'; readonly value: unknown }
  /** The command has taken effect, but this member does not have its result. */
  | { readonly kind: 'gone' };

/** An encoded outcome, as a string because that takes the least memory. Empty: it is gone. */
export type PackedOutcome = string;

export class RememberedIds {
  /** Oldest first. */
  readonly outcomes: Map<string, PackedOutcome>;
  private resultBytes = 0;

  constructor(outcomes: Map<string, PackedOutcome> = new Map()) {
    this.outcomes = outcomes;
    for (const packed of outcomes.values()) this.resultBytes += packed.length;
  }

  /** Its outcome follows when the command is applied. A tenth more than `idsMax` may stay, so that they are dropped in bulk. */
  add(id: string, idsMax: number): void {
    const { outcomes } = this;
    outcomes.set(id, '');
    if (outcomes.size <= idsMax + Math.floor(idsMax / 10)) return;
    for (const [oldest, packed] of outcomes) {
      if (outcomes.size <= idsMax) return;
      outcomes.delete(oldest);
      this.resultBytes -= packed.length;
    }
  }

  complete(id: string, packed: PackedOutcome): void {
    if (this.outcomes.has(id)) this.replace(id, packed);
    if (this.resultBytes <= REMEMBERED_RESULT_BYTES_MAX * 1.1) return;
    for (const oldest of this.outcomes.keys()) {
      if (this.resultBytes <= REMEMBERED_RESULT_BYTES_MAX) return;
      this.replace(oldest, '');
    }
  }

  outcomeOf(id: string | undefined, classes: ClassTable): CommandOutcome {
    return unpackOutcome(id === undefined ? undefined : this.outcomes.get(id), classes);
  }

  private replace(id: string, packed: PackedOutcome): void {
    this.resultBytes += packed.length - this.outcomes.get(id)!.length;
    this.outcomes.set(id, packed);
  }
}

/** A value that cannot be read becomes undefined, as it does for the first caller. */
export function packOutcome(
  { kind, value }: Exclude<CommandOutcome, { kind: 'gone' }>,
  classes: ClassTable,
): PackedOutcome {
  try {
    return asBuffer(encodeValue([kind === 'done', value], resultRules(classes))).toString('latin1');
  } catch {
    return packOutcome({ kind, value: undefined }, classes);
  }
}

export function unpackOutcome(packed: PackedOutcome | undefined, classes: ClassTable): CommandOutcome {
  if (!packed) return { kind: 'gone' };
  try {
    const [isDone, value] = decodeValue(Buffer.from(packed, 'latin1'), classes) as [boolean, unknown];
    return { kind: isDone ? 'done' : 'thrown', value };
  } catch {
    return { kind: 'gone' };
  }
}
