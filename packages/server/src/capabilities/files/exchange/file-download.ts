/** Sends a file or a range of it (RFC 9110 section 14). */
import type { OutgoingHttpHeaders } from 'node:http';
import type { FileAccess } from '@synod/coordination/files/model/file-access.ts';
import type { StoredFile } from '@synod/coordination/files/model/file-values.ts';
import type { DoorExchange } from './door-exchange.ts';
import { DoorRefusal } from './door-refusal.ts';
import { httpDate, isNotModified, quotedEtag } from './preconditions.ts';

/** A stored page must not run scripts with the credentials, or in the network, of the user who opens it. */
export const PAGE_POLICY = {
  'content-security-policy': 'sandbox allow-downloads',
  'x-content-type-options': 'nosniff',
} as const;

/** A browser's player fetches the file again, which fails without an origin. Scripts and forms stay forbidden. */
const MEDIA_POLICY = {
  ...PAGE_POLICY,
  'content-security-policy': 'sandbox allow-downloads allow-same-origin',
} as const;

/** No `+xml`, which makes a document. No second slash, because a browser takes the last type of a list. */
const MEDIA_TYPE = /^((audio|video)\/[\w.-]+|application\/ogg)\s*(;[^/]*)?$/i;

/** From `start` to before `end`. */
export interface FileRange {
  readonly start: number;
  readonly end: number;
}

export interface FileDownload {
  readonly file: StoredFile;
  readonly headers: OutgoingHttpHeaders;
  /** Replaces the time of the upload in Last-Modified. */
  readonly shownMs?: number;
  /** Replaces the Range header. */
  readonly range?: FileRange | undefined;
}

export async function sendFile(
  exchange: DoorExchange,
  files: FileAccess,
  download: FileDownload,
): Promise<void> {
  const { file, shownMs = file.modifiedMs } = download;
  const headers = {
    etag: quotedEtag(file),
    'last-modified': httpDate(shownMs),
    ...download.headers,
    ...(MEDIA_TYPE.test(String(download.headers['content-type'])) ? MEDIA_POLICY : PAGE_POLICY),
  };
  if (isNotModified((name) => exchange.header(name), { ...file, shownMs })) {
    const { etag, expires, 'cache-control': caching, 'last-modified': modified } = headers;
    return exchange.send(304, { etag, expires, 'cache-control': caching, 'last-modified': modified });
  }
  const range = download.range ?? requestedRange(exchange, file);
  const extent = {
    'accept-ranges': 'bytes',
    'content-range': range && `bytes ${range.start}-${range.end - 1}/${file.size}`,
    // Keep it last. Node encodes a Content-Disposition that follows it a second time.
    'content-length': range === undefined ? file.size : range.end - range.start,
  };
  await exchange.stream(range === undefined ? 200 : 206, { ...headers, ...extent }, () =>
    files.read(file, range),
  );
}

/** Undefined: the whole file. That is also the answer to several ranges, and to a malformed one. */
function requestedRange(exchange: DoorExchange, file: StoredFile): FileRange | undefined {
  const range = parseRange(exchange.header('range') ?? '', file.size);
  const ifRange = exchange.header('if-range');
  if (ifRange !== undefined && ifRange !== quotedEtag(file) && ifRange !== httpDate(file.modifiedMs))
    return undefined;
  if (range === undefined || range.start < range.end) return range;
  exchange.response.setHeader('content-range', `bytes */${file.size}`);
  throw new DoorRefusal('badRange', `The range is outside the file, which has ${file.size} bytes.`);
}

/** Undefined: the header is not one range. A range outside the file does not end after its start. */
export function parseRange(header: string, size: number): FileRange | undefined {
  const [, first = '', last = ''] = /^bytes=(\d*)-(\d*)$/i.exec(header) ?? [];
  if (last === '' ? first === '' : Number(first) > Number(last)) return undefined;
  return {
    start: first === '' ? Math.max(0, size - Number(last)) : Number(first),
    end: first === '' || last === '' ? size : Math.min(size, Number(last) + 1),
  };
}
