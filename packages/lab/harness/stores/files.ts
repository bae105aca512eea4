/** Files, through S3's API. */
import { signedHeaders } from '../../../server/test/capabilities/files/door-client.ts';
import { type Item, type Store, UNREADABLE } from './store.ts';
import { successful, WebClient } from './web-client.ts';

const READERS = 16;

export const FILES: Store = {
  name: 'files',
  groups: /^files$/,
  valueBytesMax: 200_000,
  open(at, access, space) {
    const web = new WebClient(at.s3, access);
    const send = (method: string, rest: string, body?: string) => {
      const line = `${method} /${space}${rest}`;
      return web.send(line, access.accessKey && signedHeaders(access.accessKey, line, { host: at.s3 }), body);
    };
    const put = (name: string, value: string) => successful(send('PUT', `/${name}`, value));
    const read = async (name: string): Promise<Item> => {
      const { status, text } = await successful(send('GET', `/${name}`), 503);
      return [name, status === 200 ? text : UNREADABLE];
    };
    return {
      prepare: () => successful(send('PUT', ''), 409),
      create: put,
      replace: put,
      delete: (name) => successful(send('DELETE', `/${name}`)),
      async readAll() {
        const items: Item[] = [];
        for (;;) {
          const names = (await successful(send('GET', `?marker=${items.at(-1)?.[0] ?? ''}`))).all('Key');
          if (names.length === 0) return items;
          while (names.length > 0) items.push(...(await Promise.all(names.splice(0, READERS).map(read))));
        }
      },
      close: () => web.close(),
    };
  },
};
