/** UTF-8 without a platform. The bytes are a string with one character for each. */

/** Half of a surrogate pair has no encoding, so it counts as the replacement character. */
export function toUtf8(text: string): string {
  return text.replace(/\P{ASCII}+/gu, (run) =>
    encodeURIComponent(run.replace(/\p{Surrogate}/gu, '\ufffd')).replace(/%(..)/g, (_, hex: string) =>
      String.fromCharCode(Number.parseInt(hex, 16)),
    ),
  );
}

export function fromUtf8(bytes: string): string {
  return bytes.replace(/\P{ASCII}+/gu, (run) =>
    decodeURIComponent(Array.from(run, (byte) => `%${byte.charCodeAt(0).toString(16)}`).join('')),
  );
}
