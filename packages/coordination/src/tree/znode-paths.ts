/** The form of paths. They are latin1 strings of UTF-8 bytes. */

export const ROOT = '/';

/** Where the parent's path ends. Negative: the path has no slash. */
export function parentEnd(path: string): number {
  return path.lastIndexOf('/');
}

export function isAtOrBelow(path: string, top: string): boolean {
  return top === ROOT || path === top || path.startsWith(`${top}/`);
}

/** Whether a znode may have this path. */
export function isValidPath(path: string): boolean {
  if (path.charCodeAt(0) !== SLASH) return false;
  if (path.length === 1) return true;
  let nameStart = 1;
  for (let at = 1; at <= path.length; at++) {
    const code = at === path.length ? SLASH : path.charCodeAt(at);
    if (code === SLASH) {
      if (!isValidName(path, nameStart, at)) return false;
      nameStart = at + 1;
    } else if (code < 0x20 || code === 0x7f) return false;
    else if (code >= 0x80) return isValidBeyondAscii(path);
  }
  return true;
}

/** The name of the next sequential child: ten digits, as Java formats a signed number of 32 bits. */
export function sequenceDigits(creations: number): string {
  return creations < 0 ? `-${String(-creations).padStart(9, '0')}` : String(creations).padStart(10, '0');
}

const SLASH = 0x2f;
const DOT = 0x2e;

/** Not empty, `.` or `..`. */
function isValidName(path: string, start: number, end: number): boolean {
  const length = end - start;
  if (length === 0) return false;
  if (length > 2 || path.charCodeAt(start) !== DOT) return true;
  return length === 2 && path.charCodeAt(start + 1) !== DOT;
}

/**
 * One character as UTF-8. Left out is what Java's clients may not use: U+0080 to U+009F, U+D800 to U+F8FF, U+FFF0 to U+FFFF, and
 * everything that Java writes as two characters.
 */
const PERMITTED =
  /\xc2[\xa0-\xbf]|[\xc3-\xdf][\x80-\xbf]|\xe0[\xa0-\xbf][\x80-\xbf]|[\xe1-\xec][\x80-\xbf]{2}|\xed[\x80-\x9f][\x80-\xbf]|\xef[\xa4-\xbe][\x80-\xbf]|\xef\xbf[\x80-\xaf]/g;

function isValidBeyondAscii(path: string): boolean {
  const plain = path.replace(PERMITTED, 'x');
  return !/[\x80-\xff]/.test(plain) && isValidPath(plain);
}
