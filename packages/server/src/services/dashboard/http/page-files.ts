/** The files of the page, from memory. They are read when a browser first asks, and in a clone they are built then. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readdir, readFile, realpath } from 'node:fs/promises';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { extname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { PageRefusal } from '../../../host/page-calls/page-refusal.ts';

/** The sources in a clone, the built page in the package. */
const HOME = fileURLToPath(new URL('../../../../../dashboard/', import.meta.url));

const CONTENT_TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.txt': 'text/plain; charset=utf-8',
  '.svg': 'image/svg+xml',
};

interface PageFile {
  readonly contentType: string;
  readonly plain: Buffer;
  readonly compressed: Buffer;
}

export class PageFiles {
  private files: Promise<ReadonlyMap<string, PageFile>> | undefined;

  async send(path: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
    this.files ??= readFiles().catch((error: unknown) => {
      this.files = undefined;
      throw error;
    });
    const file = (await this.files).get(path === '/' ? '/index.html' : path);
    if (file === undefined) throw new PageRefusal(404, 'There is no such page. The dashboard is at /.');
    const isCompressed = /\bgzip\b/.test(request.headers['accept-encoding'] ?? '');
    if (isCompressed) response.setHeader('content-encoding', 'gzip');
    // These names contain a hash of the content.
    if (path.startsWith('/assets/')) response.setHeader('cache-control', 'max-age=31536000, immutable');
    response.setHeader('content-type', file.contentType).setHeader('vary', 'accept-encoding');
    response.end(isCompressed ? file.compressed : file.plain);
  }
}

async function readFiles(): Promise<ReadonlyMap<string, PageFile>> {
  const directory = await builtDirectory();
  const files = new Map<string, PageFile>();
  for (const name of await readdir(directory, { recursive: true })) {
    const contentType = CONTENT_TYPES[extname(name)];
    if (contentType === undefined) continue;
    const plain = await readFile(join(directory, name));
    files.set(`/${name}`, { contentType, plain, compressed: await promisify(gzip)(plain) });
  }
  return files;
}

/** The build has a process of its own, so that it neither stalls the member nor stays in its memory. */
async function builtDirectory(): Promise<string> {
  const builder = join(HOME, 'build.ts');
  if (!existsSync(builder)) return HOME;
  return (await promisify(execFile)(process.execPath, [await realpath(builder)])).stdout;
}
