/** The conditional headers of HTTP (RFC 9110 section 13). */
import { FileRefusal } from '@synod/coordination/files/model/file-refusal.ts';
import type { StoredFile } from '@synod/coordination/files/model/file-values.ts';
import { DoorRefusal } from './door-refusal.ts';
import { RACE_ATTEMPTS_MAX } from './limits.ts';

export type HeaderSource = (name: string) => string | undefined;

export interface FileValidators extends Pick<StoredFile, 'etag' | 'modifiedMs'> {
  /** A move may have put the file in the place of a newer one. */
  readonly namedMs?: number | undefined;
  /** The time that Last-Modified shows, if a client may have chosen it. It can fall, so only equality counts. */
  readonly shownMs?: number | undefined;
}

/** Whether a read should answer 304. Throws if it should answer 412. `file` is undefined if nothing is there. */
export function isNotModified(header: HeaderSource, file: FileValidators | undefined): boolean {
  const matches = (etags: readonly string[]): boolean =>
    file !== undefined && (etags.includes('*') || etags.includes(file.etag));
  // A missing file and an invalid date are NaN, for which no comparison holds.
  const [modifiedMs, shownMs] = [wholeSeconds(file?.modifiedMs), wholeSeconds(file?.shownMs)];
  const namedMs = wholeSeconds(file?.namedMs ?? file?.modifiedMs);
  const dateOf = (name: string): number => Date.parse(header(name) ?? '');
  const ifMatch = etagsOf(header('if-match'));
  const seenMs = dateOf('if-unmodified-since');
  if (
    ifMatch === undefined
      ? namedMs > seenMs && modifiedMs !== seenMs && shownMs !== seenMs
      : !matches(ifMatch)
  )
    throw preconditionFailed();
  const ifNoneMatch = etagsOf(header('if-none-match')?.replaceAll('W/', ''));
  const cachedMs = dateOf('if-modified-since');
  return ifNoneMatch === undefined ? namedMs <= cachedMs || modifiedMs === cachedMs : matches(ifNoneMatch);
}

/** For requests other than reads, where every failed condition is a 412. */
export function requireConditions(header: HeaderSource, file: FileValidators | undefined): void {
  if (isNotModified(header, file)) throw preconditionFailed();
}

export function preconditionFailed(): DoorRefusal {
  return new DoorRefusal(
    'preconditionFailed',
    'A condition of the request does not hold. Read the file again.',
  );
}

/** Repeats work that looks at a file and then changes it with `ifRevision`, if another change came between. */
export async function despiteRaces<Result>(work: () => Promise<Result>): Promise<Result> {
  for (let attempt = 0; attempt < RACE_ATTEMPTS_MAX; attempt++) {
    try {
      return await work();
    } catch (error) {
      if (!(error instanceof FileRefusal && error.code === 'conditionFailed')) throw error;
    }
  }
  throw new DoorRefusal('busy', 'Other clients keep changing the file. Try again.');
}

/** A weak ETag keeps its `W/`, and so matches no file. */
export function etagsOf(header: string | undefined): string[] | undefined {
  return header?.split(',').map(unquoted);
}

export function unquoted(etag: string): string {
  return etag.trim().replaceAll('"', '');
}

export function quotedEtag({ etag }: { readonly etag: string }): string {
  return `"${etag}"`;
}

export function httpDate(timeMs: number): string {
  return new Date(timeMs).toUTCString();
}

function wholeSeconds(timeMs = Number.NaN): number {
  return Math.floor(timeMs / 1000) * 1000;
}
