/** The entries of a folder that a user may see and a mount can show, in bounded memory. */
import type { FileLock, ListedName } from '@synod/coordination/files/model/file-values.ts';
import { PAGE_ENTRIES_MAX } from '@synod/coordination/files/model/limits.ts';
import { present } from '@synod/coordination/state/present.ts';
import { LISTING_PIECE_CHARACTERS } from '../exchange/limits.ts';
import type { DavCall } from './dav-call.ts';
import { type DavResource, fileResource, folderResource, isMountable } from './dav-resource.ts';

/** The text for all entries in pieces. `head` comes with the first, so that an early failure still gets its status. */
export async function* describeChildren(
  call: DavCall,
  head: string,
  describe: (child: DavResource) => string | Promise<string>,
): AsyncGenerator<string> {
  let text = head;
  for await (const child of call.resource.names.length === 0 ? bucketsOf(call) : childrenOf(call)) {
    if (call.visitor.may(child.kind === 'folder' ? 'see' : 'read', child.place))
      text += await describe(child);
    if (text.length < LISTING_PIECE_CHARACTERS) continue;
    yield text;
    text = '';
    await call.exchange.work.turn();
  }
  yield text;
}

async function* bucketsOf({ files }: DavCall): AsyncGenerator<DavResource> {
  for (const { name, createdMs, attributes } of await files.ask('buckets', {}))
    yield folderResource([name], createdMs, attributes);
}

async function* childrenOf(call: DavCall): AsyncGenerator<DavResource> {
  const { names, place } = call.resource;
  const locks = place.at === undefined ? await call.files.ask('locks', place) : [];
  for await (const entry of withoutShadowed(entriesOf(call), call.onHiddenName)) {
    if (entry.key === place.key) continue;
    const name = entry.key.slice(place.key.length).replace(/\/$/, '');
    if (!isMountable(name)) {
      call.onHiddenName();
      continue;
    }
    const path = [...names, name];
    const child =
      entry.kind === 'file'
        ? fileResource(path, entry.file)
        : folderResource(path, entry.folder?.createdMs ?? 0, entry.folder?.marker?.attributes);
    yield { ...child, locks: locks.filter((lock) => covers(lock, entry.key)) };
  }
}

/** All pages are of one moment, so a file that is renamed meanwhile appears once. */
async function* entriesOf({ files, exchange, resource: { place } }: DavCall): AsyncGenerator<ListedName> {
  const question = { bucket: place.bucket, prefix: place.key, delimiter: '/', limit: PAGE_ENTRIES_MAX };
  let { at } = place;
  let after: string | undefined;
  for (;;) {
    const page = await exchange.page(() => files.ask('list', { ...question, after, at }));
    yield* page.entries;
    if (!page.isTruncated) return;
    after = present(page.entries.at(-1), 'a truncated page has an entry').key;
    at ??= { revision: page.revision };
  }
}

/** Drops the file `a` if there is a folder `a/`. Keys such as `a.txt` sort between them, so `a` waits until it is passed. */
async function* withoutShadowed(
  entries: AsyncIterable<ListedName>,
  onDropped: () => void,
): AsyncGenerator<ListedName> {
  const waiting: ListedName[] = [];
  for await (const entry of entries) {
    let last = waiting.at(-1);
    while (last !== undefined && !entry.key.startsWith(last.key)) {
      yield last;
      waiting.pop();
      last = waiting.at(-1);
    }
    if (last !== undefined && entry.key === `${last.key}/`) {
      waiting.pop();
      onDropped();
    }
    if (entry.key.endsWith('/')) yield entry;
    else waiting.push(entry);
  }
  yield* waiting;
}

function covers({ key, isDeep }: FileLock, childKey: string): boolean {
  const isOfFolder = key === '' || key.endsWith('/');
  return key === childKey || (isDeep && isOfFolder && childKey.startsWith(key));
}
