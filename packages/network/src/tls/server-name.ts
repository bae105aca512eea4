/** Finds the host name that a client asks for (SNI, RFC 6066) in the record with its hello (RFC 8446, section 4.1.2). */

/** The record's head (5), the message's head (4), the version (2) and the random bytes (32). */
const SESSION_ID_AT = 43;
const SERVER_NAME_EXTENSION = 0;
const HOST_NAME = /^\w[\w.-]*$/;

/** Undefined: the hello has no name, or the bytes are no hello. */
export function serverNameIn(hello: Buffer): string | undefined {
  /** Skips a field that begins with its length. */
  const after = (at: number, lengthBytes: number): number =>
    at + lengthBytes > hello.length ? hello.length : at + lengthBytes + hello.readUIntBE(at, lengthBytes);
  const cipherSuitesAt = after(SESSION_ID_AT, 1);
  const compressionsAt = after(cipherSuitesAt, 2);
  const extensionsAt = after(compressionsAt, 1);
  for (let at = extensionsAt + 2; at + 2 <= hello.length; at = after(at + 2, 2)) {
    if (hello.readUInt16BE(at) !== SERVER_NAME_EXTENSION) continue;
    // type u16 · length u16 · length of the list u16 · kind of name u8 · length u16 · name
    return hostNameOf(hello.toString('latin1', at + 9, after(at + 7, 2)));
  }
  return undefined;
}

/** Undefined: the client has sent text that is no host name. */
export function hostNameOf(serverName: string): string | undefined {
  return HOST_NAME.test(serverName) ? serverName.replace(/\.$/, '') : undefined;
}
