/** Decodes text files written by people, in whatever Unicode encoding the editor saved them. */

/**
 * A byte-order mark decides the encoding. Without one, a zero byte among the first two means UTF-16, as in the YAML
 * specification (5.2), and anything else is UTF-8. Undefined: the bytes are not valid text.
 */
export function textOfFile(bytes: Uint8Array): string | undefined {
  try {
    return new TextDecoder(encodingOf(bytes), { fatal: true }).decode(bytes);
  } catch {
    return undefined;
  }
}

/** For a file with one value, such as a password. Undefined: it is not text, or has no line or several. */
export function onlyLineOf(content: string | Uint8Array): string | undefined {
  const text = (typeof content === 'string' ? content : textOfFile(content))?.trim() ?? '';
  return /^[^\r\n\0]+$/.test(text) ? text : undefined;
}

/** For a file that is not valid text: the number of the first line that is not UTF-8. */
export function firstForeignLine(bytes: Uint8Array): number {
  const lines = Buffer.from(bytes).toString('latin1').split('\n');
  return lines.findIndex((line) => textOfFile(Buffer.from(line, 'latin1')) === undefined) + 1;
}

export function encodingOf([first, second]: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le';
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return 'utf-16be';
  return 'utf-8';
}
