/** The name of a lock, a schedule or a service as a part of a key. A `/` is escaped, so that no name's keys lie below another's. */

export function escapedName(name: string): string {
  return name.replaceAll('%', '%25').replaceAll('/', '%2F');
}

export function unescapedName(part: string): string {
  return part.replaceAll('%2F', '/').replaceAll('%25', '%');
}
