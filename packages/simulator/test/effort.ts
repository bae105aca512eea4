/**
 * How far the searches of a test file go. `NAME.test.ts` runs their short form, and `NAME.long.test.ts` runs the same tests in
 * their long form.
 */
let isLong = false;

export function byEffort<Value>({ short, long }: { readonly short: Value; readonly long: Value }): Value {
  return isLong ? long : short;
}

/** Call it before the test file is imported. */
export function searchLong(): void {
  isLong = true;
}

/** All items in the long form; in the short form, one of every `stride`. */
export function sample<Item>(items: readonly Item[], stride: number): readonly Item[] {
  return isLong ? items : items.filter((_, at) => at % stride === 0);
}
