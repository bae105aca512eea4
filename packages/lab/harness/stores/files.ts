/** Files, through S3's API. */
import {
  type Answer,
  type Fields,
  signedHeaders,
} from '../../../server/test/capabilities/files/door-client.ts';
import type { Access } from '../everything-on.ts';
import { type Item, type Store, UNREADABLE } from './store.ts';
import { successful, WebClient } from './web-client.ts';

const READERS = 16;

export const FILES: Store = {
  name: 'files',
  groups: /^files$/,
  valueBytesMax: 200_000,
  open(at, access, space) {
    const web = new S3Client(at.s3, access);
    const send = (method: string, rest: string, body?: string) =>
      web.send(`${method} /${space}${rest}`, {}, body);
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
        const names = await web.list(space);
        while (names.length > 0) items.push(...(await Promise.all(names.splice(0, READERS).map(read))));
        return items;
      },
      close: () => web.close(),
    };
  },
};

/** Signs its requests if there is an access key. */
export class S3Client extends WebClient {
  private readonly sign: (line: string, headers: Fields) => Fields;

  constructor(host: string, access: Access) {
    super(host, access);
    const { accessKey } = access;
    this.sign = (line, headers) =>
      accessKey ? signedHeaders(accessKey, line, { host, ...headers }) : headers;
  }

  async list(bucket: string, marker = ''): Promise<string[]> {
    const keys = (await successful(this.send(`GET /${bucket}?marker=${encodeURIComponent(marker)}`, {}))).all(
      'Key',
    );
    return keys.length === 0 ? [] : [...keys, ...(await this.list(bucket, keys.at(-1)))];
  }

  override send(line: string, headers: Fields, body?: string): Promise<Answer> {
    return super.send(line, this.sign(line, headers), body);
  }
}
