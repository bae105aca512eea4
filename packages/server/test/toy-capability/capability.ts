/** A whole capability, as an example to start from. It keeps one greeting in a key, and serves it on a port of its own. */

import { flag } from '../../src/base/flags/flag-table.ts';
import { optionalUrlsOf } from '../../src/base/flags/flag-values.ts';
import type { Capability } from '../../src/host/contract/capability.ts';
import { commandsOf } from '../../src/terminal/commands/client-command.ts';

export const toy: Capability<readonly string[]> = {
  name: 'toy',
  flags: {
    'listen-toy-urls': flag({
      kind: 'urls',
      scope: 'member',
      help: 'addresses to serve the greeting on; empty: none',
    }),
  },
  configure(flags) {
    const urls = optionalUrlsOf(flags.of('listen-toy-urls'));
    return { settings: urls.length === 0 ? undefined : urls, urls };
  },
  commands: commandsOf(() => import('./commands.ts'), { 'toy greet': ['greet', 'set the greeting'] }),
  dev: {
    ports: [{ name: 'toy', flag: 'listen-toy-urls', offset: 2, tryIt: ([endpoint]) => `curl ${endpoint}` }],
  },
  async load(urls) {
    const { Toy } = await import('./toy.ts');
    return (host) => new Toy(host, urls);
  },
};
