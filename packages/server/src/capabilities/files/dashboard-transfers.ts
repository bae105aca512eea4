/** The dashboard's downloads and uploads. They stream, and each piece is an action with the visitor's rights. */
import { createHash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { pipeline } from 'node:stream/promises';
import type { FilePlace, PastMoment } from '@synod/coordination/files/model/file-values.ts';
import type { OwnAction } from '../../host/page-calls/own-action.ts';
import type { PageCall } from '../../host/page-calls/page-call.ts';
import { PageRefusal } from '../../host/page-calls/page-refusal.ts';
import type { AdminEntry } from './core/admin-actions.ts';

type Found = { readonly file?: Required<AdminEntry> };

export function namedFile({ fields }: PageCall): FilePlace {
  return { bucket: fields.text('bucket'), key: fields.text('key') };
}

export function namedMoment({ fields }: PageCall): PastMoment | undefined {
  const [snapshot, revision] = [fields.text('snapshot'), fields.count('revision')];
  if (snapshot !== '') return { snapshot };
  return revision === 0 ? undefined : { revision };
}

export async function downloadTicket(call: PageCall, ask: OwnAction): Promise<{ ticket: string }> {
  const place = { ...namedFile(call), at: namedMoment(call) };
  const { file } = await ask<Found>(call, 'find', place);
  if (file === undefined) throw new PageRefusal(404, `The file ${place.key} does not exist.`);
  const { etag, size } = file;
  const pieceAt = async (start: number): Promise<Buffer> =>
    Buffer.from((await ask<{ base64: string }>(call, 'read', { ...place, etag, start })).base64, 'base64');
  const name = encodeURIComponent(place.key.slice(place.key.lastIndexOf('/') + 1).toWellFormed());
  return call.tickets.issue(async (response) => {
    // Before the headers, so that a refusal is not saved as the file.
    const first = await pieceAt(0);
    // Whatever the file contains, a browser must not run it as a page of this origin.
    response.writeHead(200, {
      'content-type': 'application/octet-stream',
      'content-disposition': `attachment; filename*=UTF-8''${name.replace(/['()*]/g, (sign) => `%${sign.charCodeAt(0).toString(16)}`)}`,
      'content-security-policy': "default-src 'none'; sandbox",
      'content-length': size,
    });
    await pipeline(async function* () {
      yield first;
      for (let start = first.length; start < size; ) {
        const piece = await pieceAt(start);
        start += piece.length;
        yield piece;
      }
    }, response).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ERR_STREAM_PREMATURE_CLOSE') throw error;
    });
  });
}

export async function uploadTicket(call: PageCall, ask: OwnAction): Promise<{ ticket: string }> {
  const place = namedFile(call);
  const { file } = await ask<Found>(call, 'find', place);
  if (file !== undefined && call.fields.text('ifExists') !== 'replace')
    throw new PageRefusal(409, `The file ${place.key} exists already.`);
  return call.tickets.issue(async (response, request) => {
    if (request.method !== 'POST') throw new PageRefusal(400, 'An upload must be a POST.');
    const hash = createHash('md5');
    let upload: string | undefined;
    for await (const piece of piecesOfBody(request)) {
      hash.update(piece);
      const input: object = { ...place, upload, base64: piece.toString('base64') };
      ({ upload } = await ask<{ upload: string }>(call, 'write', input));
    }
    await ask(call, 'write', { ...place, upload, base64: '', md5: hash.digest('hex') });
    response.setHeader('content-type', 'application/json').end('{}');
  });
}

/** After a refusal the rest of the body is dropped, because a browser reads the answer only when it has sent all. */
async function* piecesOfBody(request: IncomingMessage): AsyncGenerator<Buffer> {
  try {
    yield* request.iterator({ destroyOnReturn: false });
  } catch {
    throw new PageRefusal(400, 'The upload broke off. Nothing was stored.');
  } finally {
    request.resume();
  }
}
