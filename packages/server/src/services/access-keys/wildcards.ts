/** The patterns of Amazon's policies: `*` stands for any text, and `?` for one character. */

/** A regular expression could take exponential time. */
export function isLike(text: string, pattern: string): boolean {
  const [signs, wanted] = [[...text], [...pattern]];
  let next = 0;
  let star: { readonly next: number; at: number } | undefined;
  for (let at = 0; at < signs.length; )
    if (wanted[next] === '*') star = { next: ++next, at };
    else if (wanted[next] === '?' || wanted[next] === signs[at]) [at, next] = [at + 1, next + 1];
    else if (star === undefined) return false;
    else [at, next] = [++star.at, star.next];
  return wanted.slice(next).every((sign) => sign === '*');
}

/** Whether some text that begins with the prefix is like the pattern. */
export function mayBeginWith(prefix: string, pattern: string): boolean {
  const [head = ''] = pattern.split('*', 1);
  const signs = [...prefix];
  const isCompatible = [...head]
    .slice(0, signs.length)
    .every((sign, at) => sign === '?' || sign === signs[at]);
  return isCompatible && (head !== pattern || [...head].length >= signs.length);
}
