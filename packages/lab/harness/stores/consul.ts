/** Keys, through Consul's API. */
import type { Store } from './store.ts';
import { successful, WebClient } from './web-client.ts';

export const CONSUL_KEYS: Store = {
  name: 'Consul keys',
  groups: /^0$/,
  valueBytesMax: 500,
  open(at, access, space) {
    const web = new WebClient(at.consul, access);
    const prefix = `consul-${space}/`;
    const headers = access.accessKey && { 'x-consul-token': `${access.user ?? 'root'}:${access.password}` };
    const send = (method: string, rest: string, body?: string) =>
      web.send(`${method} /v1/kv/${prefix}${rest}`, headers, body);
    const put = (name: string, value: string) => successful(send('PUT', name, value));
    return {
      create: put,
      replace: put,
      delete: (name) => successful(send('DELETE', name)),
      async readAll() {
        const { status, text } = await successful(send('GET', '?recurse&consistent'), 404);
        const pairs: { Key: string; Value: string }[] = status === 404 ? [] : JSON.parse(text);
        return pairs.map(({ Key, Value }) => [Key.slice(prefix.length), atob(Value)]);
      },
      close: () => web.close(),
    };
  },
};
