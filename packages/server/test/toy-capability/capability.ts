/** A whole capability, as an example to start from. It keeps one greeting in a key, and serves it on a port of its own. */
import { commandsOf } from '../../src/cli/client/client-command.ts';
import type { Capability } from '../../src/contract/capability.ts';
import { works } from '../../src/flags/flag-table.ts';
import { optionalUrlsOf } from '../../src/flags/flag-values.ts';

export const toy: Capability<readonly string[]> = {
  name: 'toy',
  flags: { 'listen-toy-urls': works('urls', '', 'addresses to serve the greeting on; empty: none') },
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
