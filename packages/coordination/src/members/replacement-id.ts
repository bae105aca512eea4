/**
 * The ids of members that replace damaged ones (docs/internals/spec/repair.md). Each follows from the id before it, so a repeated
 * request has the same result, and no table is needed to tell who replaces whom.
 */

/** Arbitrary, but odd, so that no id repeats. Part of the log's meaning: never change it. */
const STEP = 0x5be1_d7a3_46c9_82f5n;
/** An id that was replaced more often than this counts as unrelated. */
const GENERATIONS_MAX = 256;

/** Both ids have 16 hex digits. */
export function replacementId(id: string): string {
  return BigInt.asUintN(64, BigInt(`0x${id}`) + STEP)
    .toString(16)
    .padStart(16, '0');
}

/** The member that has the place of `id` after one or more replacements. */
export function replacementIn<Member extends { readonly id: string }>(
  members: readonly Member[],
  id: string,
): Member | undefined {
  let later = id;
  for (let generation = 0; generation < GENERATIONS_MAX; generation++) {
    later = replacementId(later);
    const found = members.find((member) => member.id === later);
    if (found !== undefined) return found;
  }
  return undefined;
}
