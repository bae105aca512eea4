/** The one comparison behind every undo: what stands under each name, in the past and now. */

export interface Named {
  /** One character for each byte. */
  readonly name: string;
}

/** `keep`: the name differs, but is not an undo's business, such as a lock. */
type Effect = 'create' | 'change' | 'delete' | 'keep';

export interface Difference<Write> extends Named {
  readonly effect: Effect;
  /** Takes effect only if the name is still as it was seen. */
  readonly write: Write;
}

interface Pair<Item> extends Named {
  readonly past: Item | undefined;
  readonly now: Item | undefined;
}

/** Merges two lists that are sorted by name. */
export async function* pairs<Item extends Named>(
  lists: Readonly<Record<'past' | 'now', AsyncIterator<Item, void>>>,
): AsyncGenerator<Pair<Item>> {
  const next = async (side: 'past' | 'now') => (await lists[side].next()).value ?? undefined;
  let [past, now] = [await next('past'), await next('now')];
  for (;;) {
    const name = past === undefined || (now !== undefined && now.name < past.name) ? now?.name : past.name;
    if (name === undefined) return;
    const pair = {
      name,
      past: past?.name === name ? past : undefined,
      now: now?.name === name ? now : undefined,
    };
    yield pair;
    if (pair.past) past = await next('past');
    if (pair.now) now = await next('now');
  }
}

/** For a pair that differs. */
export function effectOf({ past, now }: Omit<Pair<object>, 'name'>): Effect {
  if (past === undefined) return 'delete';
  return now === undefined ? 'create' : 'change';
}
