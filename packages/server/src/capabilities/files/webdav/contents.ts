/** GET, HEAD and PUT. */
import { createHash } from 'node:crypto';
import mime from 'mime/lite';
import { ATTRIBUTE, PROPERTY_PREFIX } from '../exchange/attribute-names.ts';
import type { DoorExchange } from '../exchange/door-exchange.ts';
import { PAGE_POLICY, sendFile } from '../exchange/file-download.ts';
import { UNASKED_BODY_BYTES_MAX } from '../exchange/limits.ts';
import { quotedEtag } from '../exchange/preconditions.ts';
import { escapeXml } from '../exchange/xml-writer.ts';
import { type DavCall, requireWritable } from './dav-call.ts';
import { DavError } from './dav-error.ts';
import {
  type DavResource,
  hrefOf,
  isClientTime,
  requireExisting,
  requireParent,
  shownTimeMs,
} from './dav-resource.ts';
import { describeChildren } from './folder-listing.ts';

const BROWSER_HEADERS = { ...PAGE_POLICY, 'cache-control': 'no-cache' };
const UNKNOWN_TYPE = 'application/octet-stream';

export async function get(call: DavCall): Promise<void> {
  const { exchange, resource } = call;
  requireExisting(resource);
  if (resource.file === undefined)
    return await exchange.stream(
      200,
      { ...BROWSER_HEADERS, 'content-type': 'text/html; charset=utf-8' },
      () => indexPage(call),
    );
  await call.visitor.require('read', resource.place);
  const headers = { ...BROWSER_HEADERS, 'content-type': contentTypeOf(resource) };
  await sendFile(exchange, call.files, { file: resource.file, headers, shownMs: shownTimeMs(resource) });
}

export async function put(call: DavCall): Promise<void> {
  const { exchange, resource, files } = call;
  if (resource.kind === 'folder') throw new DavError(405, 'A folder has this name.');
  await requireWritable(call, resource);
  requireParent(resource);
  if (exchange.header('content-range') !== undefined)
    throw new DavError(400, 'PUT replaces the whole file. Send it without Content-Range.');
  const upload = new DavUpload(exchange, resource);
  const target = { ...call.targetOf(resource), ...call.manner };
  if (
    exchange.header('expect') !== undefined ||
    upload.size === undefined ||
    upload.size > UNASKED_BODY_BYTES_MAX
  )
    await files.ask('mayPut', { ...target, size: upload.size ?? 0 });
  const { file, hasReplaced } = await files.write(upload.bytes(), (body) =>
    files.change('put', {
      ...target,
      body,
      etag: upload.etag,
      attributes: upload.attributes,
      keepsAttributes: PROPERTY_PREFIX,
    }),
  );
  exchange.send(hasReplaced ? 204 : 201, {
    etag: quotedEtag(file),
    'x-oc-mtime': ATTRIBUTE.clientTime in upload.attributes ? 'accepted' : undefined,
  });
}

export function contentTypeOf({ attributes, place }: DavResource): string {
  return attributes[ATTRIBUTE.contentType] ?? mime.getType(place.key) ?? UNKNOWN_TYPE;
}

/** The body of a PUT, with the headers of ownCloud's clients for its time and checksum. */
class DavUpload {
  /** As announced. */
  readonly size: number | undefined;
  readonly attributes: Record<string, string> = {};
  /** Known when all bytes were read. */
  etag = '';
  private readonly exchange: DoorExchange;

  constructor(exchange: DoorExchange, { place }: DavResource) {
    this.exchange = exchange;
    // The Finder sends chunks, and the length in a header of its own.
    const size = exchange.header('x-expected-entity-length') ?? exchange.header('content-length');
    if (size !== undefined && !/^\d{1,15}$/.test(size))
      throw new DavError(400, 'The length of the body must be a whole number.');
    this.size = size === undefined ? undefined : Number(size);
    const given = exchange.header('content-type');
    const type = given && given !== UNKNOWN_TYPE ? given : mime.getType(place.key);
    if (type !== null) this.attributes[ATTRIBUTE.contentType] = type;
    const time = exchange.header('x-oc-mtime');
    if (time === undefined) return;
    if (!isClientTime(time)) throw new DavError(400, 'X-OC-Mtime must be seconds since 1970.');
    this.attributes[ATTRIBUTE.clientTime] = time;
  }

  /** Throws instead of ending if the bytes are not those that the client meant. */
  async *bytes(): AsyncGenerator<Uint8Array> {
    const [, algorithm, expected] =
      /^(md5|sha1|sha256):(\S+)/.exec(this.exchange.header('oc-checksum')?.toLowerCase() ?? '') ?? [];
    const md5 = createHash('md5');
    const sum = algorithm === undefined ? undefined : createHash(algorithm);
    let size = 0;
    for await (const chunk of this.exchange.body()) {
      size += chunk.length;
      md5.update(chunk);
      sum?.update(chunk);
      yield chunk;
    }
    if (size !== (this.size ?? size))
      throw new DavError(400, `The body has ${size} bytes, and ${this.size} were announced.`);
    this.etag = md5.digest('hex');
    const contentMd5 = this.exchange.header('content-md5');
    const digest = sum?.digest();
    if (
      digest?.toString('hex') !== expected ||
      (contentMd5 !== undefined && Buffer.from(contentMd5, 'base64').toString('hex') !== this.etag)
    )
      throw new DavError(400, 'The checksum does not match the bytes that arrived. Send them again.');
    if (digest !== undefined)
      Object.assign(this.attributes, {
        [ATTRIBUTE.checksumAlgorithm]: algorithm,
        [ATTRIBUTE.checksum]: digest.toString('base64'),
      });
  }
}

async function* indexPage(call: DavCall): AsyncGenerator<string> {
  const title = escapeXml(`/${call.resource.names.join('/')}`);
  const link = (child: DavResource): string =>
    `<li><a href="${hrefOf(child)}">${escapeXml(child.names.at(-1) ?? '')}${child.kind === 'folder' ? '/' : ''}</a></li>\n`;
  yield* describeChildren(call, `<!doctype html>\n<title>${title}</title>\n<h1>${title}</h1>\n<ul>\n`, link);
  yield '</ul>\n';
}
