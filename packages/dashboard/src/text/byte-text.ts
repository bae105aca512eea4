/** Turns any bytes into text that a person can read and edit, and back without loss. */

/** Bytes as a string with one character for each. */
export type ByteString = string;

const UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
/** What may be one character in UTF-8, or else one byte that is not plain ASCII, or a backslash that looks like an escape. */
const SPECIAL =
  /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[^ -~]|\\(?=x[\da-fA-F]{2})/g;
/** Characters that are invisible, look like a space, or change the direction of the text. */
const MISLEADING = /[\p{C}\p{Z}\\]/u;
/** A space at either end of a name or a folder. */
const OUTER_SPACE = /(?<=^|\/) | (?=\/|$)/g;

/** A key or a path as UTF-8, with `\xNN` for every byte that would be invisible or is not valid. */
export function escaped(name: ByteString): string {
  return escapedValue(name).replace(OUTER_SPACE, '\\x20');
}

/** As `escaped`, but all spaces stay. */
export function escapedValue(bytes: ByteString): string {
  return bytes.replace(SPECIAL, (sequence) => {
    const character = decoded(sequence);
    if (character !== undefined && !MISLEADING.test(character)) return character;
    return Array.from(sequence, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`).join('');
  });
}

export function unescaped(text: string): ByteString {
  return encoded(text).replace(/\\x([\da-fA-F]{2})/g, (_, digits: string) =>
    String.fromCharCode(Number.parseInt(digits, 16)),
  );
}

/** A value as a text area holds it. Text areas turn every line end into LF, so the form remembers the others. */
export interface EditableValue {
  readonly form: 'text' | 'crlf' | 'escaped';
  readonly text: string;
}

export function editable(bytes: ByteString): EditableValue {
  const text = decoded(bytes);
  if (text !== undefined && !/[^\P{Cc}\t\r\n]/u.test(text)) {
    if (!text.includes('\r')) return { form: 'text', text };
    if (!/\r(?!\n)|(?<!\r)\n/.test(text)) return { form: 'crlf', text: text.replaceAll('\r\n', '\n') };
  }
  return { form: 'escaped', text: bytes.split('\n').map(escapedValue).join('\n') };
}

export function bytesOfEdited({ form, text }: EditableValue): ByteString {
  if (form === 'escaped') return unescaped(text);
  return encoded(form === 'crlf' ? text.replaceAll('\n', '\r\n') : text);
}

function encoded(text: string): ByteString {
  return Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join('');
}

/** Undefined: the bytes are not UTF-8. */
function decoded(bytes: ByteString): string | undefined {
  // Exceptions are slow, and binary values have many single bytes.
  if (bytes.length === 1) return bytes < '\x80' ? bytes : undefined;
  try {
    return UTF8.decode(Uint8Array.from(bytes, (byte) => byte.charCodeAt(0)));
  } catch {
    return undefined;
  }
}
