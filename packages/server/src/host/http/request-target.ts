/** The target of an HTTP request in each of its forms (RFC 9112 section 3.2): proxies send an absolute URL, other clients a path. */
import { posix } from 'node:path';

export interface RequestTarget {
  /** Begins with a slash; percent signs are decoded. */
  readonly path: string;
  /** Without the question mark. */
  readonly query: string;
  /** The host and port of an absolute URL, which then replaces the Host field. */
  readonly host: string | undefined;
}

/** @returns undefined if the text is no valid target */
export function requestTarget(url: string): RequestTarget | undefined {
  const absolute = /^[a-z][a-z\d+.-]*:\/\/([^/?]*)/i.exec(url);
  const relative = absolute === null ? url : url.slice(absolute[0].length);
  const mark = relative.indexOf('?');
  const encodedPath = (mark < 0 ? relative : relative.slice(0, mark)) || (absolute === null ? '' : '/');
  const path = decoded(encodedPath);
  if (path?.startsWith('/') !== true) return undefined;
  return { path, query: mark < 0 ? '' : relative.slice(mark + 1), host: absolute?.[1] };
}

/** Resolves doubled slashes and dots in a path; undefined if it has none. */
export function cleanPath(path: string): string | undefined {
  if (!/\/[/.]/.test(path)) return undefined;
  const clean = posix.normalize(path);
  return clean === path ? undefined : clean;
}

function decoded(path: string): string | undefined {
  if (!path.includes('%')) return path;
  try {
    return decodeURIComponent(path);
  } catch {
    return undefined;
  }
}
