/**
 * The first frame on a link that a member makes. It says where the member can be reached, for peers whose member list
 * is outdated, and what its release can do. A peer that can do the same answers with an introduction of its own.
 */

/** More URLs than any member has. Further ones are ignored. */
const URLS_MAX = 16;
const URL_LENGTH_MAX = 1_024;
const SCHEMES: ReadonlySet<string> = new Set(['http:', 'https:', 'unix:', 'unixs:']);
/** Earlier releases take these for unusable URLs and ignore them. */
const TAKES_FRAMES = 'synod:takes-frames';
const KNOWS_ALL_LINKS = 'synod:beat-and-data-links';

export interface Introduction {
  readonly urls: readonly string[];
  /** False for members of earlier releases, which read only answers to pings on this link. */
  readonly takesFrames: boolean;
  /** Whether it knows `beat` and `data` links, and answers pings on the links that it makes. */
  readonly knowsAllLinks: boolean;
}

export function encodeIntroduction(urls: readonly string[]): Uint8Array {
  return Buffer.from([...urls, TAKES_FRAMES, KNOWS_ALL_LINKS].join('\n'), 'utf8');
}

/** Ignores everything that is not a member's URL. */
export function decodeIntroduction(bytes: Uint8Array): Introduction {
  if (bytes.length > URLS_MAX * URL_LENGTH_MAX) return { urls: [], takesFrames: false, knowsAllLinks: false };
  const lines = Buffer.from(bytes).toString('utf8').split('\n');
  return {
    urls: lines.slice(0, URLS_MAX).filter((url) => URL.canParse(url) && SCHEMES.has(new URL(url).protocol)),
    takesFrames: lines.includes(TAKES_FRAMES),
    knowsAllLinks: lines.includes(KNOWS_ALL_LINKS),
  };
}
