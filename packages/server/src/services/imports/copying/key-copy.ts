/** A command's part of an import of keys: finds the keys that differ, and sends them in the order of their revisions. */
import { hash } from 'node:crypto';
import type { CopiedKey, KeysAnswer, KeysRequest } from '../take-keys.ts';
import type { Finding, Findings } from './findings.ts';
import type { ImportRules } from './import-options.ts';

export type KeyChanges = KeysRequest['keys'];

/** By name: what is kept of a key to compare it. */
export type KeyPrints = Map<string, { readonly print: string; readonly modRevision: number }>;

export interface KeyTarget {
  readonly source: number;
  readonly rules: ImportRules;
  send(request: KeysRequest): Promise<KeysAnswer>;
}

/** A request is full at either number. Together they stay below the limits of Synod's own calls. */
const REQUEST_KEYS = 1_000;
const REQUEST_BYTES = 700 * 1024;

const LATER: Finding = {
  text: 'whose last change has a higher number than in the source, because the target had counted further',
  isHarmless: true,
};

export function printOf({ value, flags, takenCount, version, createRevision, modRevision }: CopiedKey) {
  const print = hash('sha256', [flags, takenCount, version, createRevision, value].join(), 'base64');
  return { print, modRevision };
}

/** The changes that make `known` as the source, which has `keys` at `revision`. It takes the entries out of `known`. */
export async function changesTo(
  known: KeyPrints,
  source: { readonly keys: AsyncIterable<CopiedKey> | Iterable<CopiedKey>; readonly revision: number },
  findings: Findings,
): Promise<KeyChanges> {
  const changes: KeyChanges[number][] = [];
  findings.countEqual('keys', 0);
  for await (const key of source.keys) {
    const copy = known.get(key.name);
    known.delete(key.name);
    if (copy?.print !== printOf(key).print || copy.modRevision < key.modRevision) changes.push(key);
    else {
      findings.countEqual('keys', 1);
      if (copy.modRevision > key.modRevision) findings.add(LATER, key.name);
    }
  }
  for (const name of known.keys()) changes.push({ name, modRevision: source.revision });
  return changes;
}

/** Afterwards the target's revision is at least `revision`. */
export async function sendChanges(
  { source, rules, send }: KeyTarget,
  { changes, revision }: { readonly changes: KeyChanges; readonly revision: number },
  findings: Findings,
  onProgress: (text: () => string) => void = () => {},
): Promise<void> {
  const sorted = changes.toSorted((a, b) => a.modRevision - b.modRevision);
  const fates = {
    source,
    replacesOthers: rules.overwrite === true,
    deletesOthers: rules.others === 'delete',
  };
  const reasons = new Map<string, Finding>();
  let start = 0;
  do {
    const keys = sorted.slice(start, endOfRequest(sorted, start));
    start += keys.length;
    const answer = await send({ ...fates, keys, revision: start === sorted.length ? revision : 0 });
    const left = new Set(answer.left);
    const refused = new Map(answer.refused?.map(({ name, why }) => [name, why]));
    for (const key of keys) {
      const why = refused.get(key.name);
      if (why !== undefined) {
        if (!reasons.has(why)) reasons.set(why, { text: `that the target refuses (${why})` });
        findings.add(reasons.get(why)!, key.name);
      } else if (left.has(key.name)) findings.ofOthers(key.name, 'value' in key);
      else findings.mended(key.name);
    }
    onProgress(() => `${start} of ${sorted.length} keys`);
  } while (start < sorted.length);
}

/** Changes of one revision stay together if they fit, so that they get one at the target too. */
function endOfRequest(sorted: KeyChanges, start: number): number {
  let [bytes, end] = [0, start];
  for (let at = start; at < sorted.length; at++) {
    const key = sorted[at]!;
    if (key.modRevision !== sorted[at - 1]?.modRevision) end = at;
    bytes += key.name.length + ('value' in key ? key.value.length : 0);
    if (at > start && (at - start === REQUEST_KEYS || bytes > REQUEST_BYTES)) return end > start ? end : at;
  }
  return sorted.length;
}
