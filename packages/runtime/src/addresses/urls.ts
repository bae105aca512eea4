/**
 * Checks and normalizes URLs as etcd does. They stay text, because the IDs of clusters and members are hashes of their exact
 * spelling. `socket-url.ts` of the network package reads their parts.
 */

/** Why a text is not a valid URL. */
export interface UrlProblem {
  readonly problem: string;
}

const PORT_MAX = 65_535;
const FORM = /^([a-z][a-z0-9+.-]*):(.*)$/is;
/** The part after `//`: user, host and port, path, query, fragment. */
const AUTHORITY = /^([^/?#]*@)?(\[[^\][\s]*\]|[^:[\]/?#@\s%]*):(\d*)(\/[^?#]*)?(\?[^#]*)?(#.*)?$/s;

/** The URL in the spelling of Go's parser. */
export function readUrl(text: string): string | UrlProblem {
  const [, givenScheme = '', rest = ''] = FORM.exec(text) ?? [];
  const scheme = givenScheme.toLowerCase();
  if (scheme === 'unix' || scheme === 'unixs') return readSocketUrl(scheme, rest, text);
  if (scheme !== 'http' && scheme !== 'https')
    return { problem: `URL scheme must be http, https, unix, or unixs: ${text}` };
  const parts = rest.startsWith('//') ? AUTHORITY.exec(rest.slice('//'.length)) : null;
  const [, user = '', host = '', port = '', path = '', query = '', fragment = ''] = parts ?? [];
  if (parts === null || host === '' || Number(port) > PORT_MAX)
    return { problem: `URL address does not have the form "host:port": ${text}` };
  if (path !== '') return { problem: `URL must not contain a path: ${text}` };
  const asciiHost = host.replace(/[\u0080-\uffff]+/g, encodeURIComponent);
  return `${scheme}://${user}${asciiHost}:${port}${query}${fragment === '#' ? '' : fragment}`;
}

/** As in etcd, everything after the scheme is a path: `unix://localhost:2379` is a file in the working directory. */
function readSocketUrl(scheme: string, rest: string, text: string): string | UrlProblem {
  const path = rest.replace(/^\/\//, '');
  if (path === '' || path.endsWith('/') || /[\s?#]/.test(path))
    return {
      problem: `a socket's address has the form "${scheme}://HOST:PORT", "${scheme}:///PATH" or "${scheme}:/PATH": ${text}`,
    };
  return `${scheme}:${rest}`;
}

/** Checks the addresses that a client gives for a member, by the same rules. @returns them sorted; undefined if one is not valid */
export function readPeerUrls(texts: readonly string[]): string[] | undefined {
  if (texts.length === 0) return undefined;
  const urls = texts.map((text) => readUrl(text.trim()));
  return urls.every((url) => typeof url === 'string') ? urls.sort() : undefined;
}
