/** Builds the playground as a static site, and serves the result to this machine. */
import { fileURLToPath } from 'node:url';
import { InvalidArgumentError, Option } from 'commander';
import { build, preview } from 'vite';
import { readFigures } from './read-figures.ts';

export interface ServedSite {
  readonly url: string;
  close(): Promise<void>;
}

const PORT_MAX = 65_535;
const PROJECT = {
  configFile: false,
  root: fileURLToPath(new URL('..', import.meta.url)),
  logLevel: 'warn',
} as const;

/** Replaces the contents of the directory. */
export async function buildSite(directory: string): Promise<void> {
  await build({
    ...PROJECT,
    // Relative addresses let the site live in any folder of any host.
    base: './',
    define: { MEASURED_FIGURES: JSON.stringify(readFigures()) },
    build: {
      outDir: directory,
      emptyOutDir: true,
      // The content security policy allows no data: URLs.
      assetsInlineLimit: 0,
      // In kilobytes. The members are one chunk, which loads only when a page runs them.
      chunkSizeWarningLimit: 800,
      modulePreload: { polyfill: false },
      cssTarget: ['chrome123', 'firefox120', 'safari17.5'],
    },
  });
}

/** Port 0 takes a free one. */
export async function serveSite(directory: string, port: number, base = '/'): Promise<ServedSite> {
  const server = await preview({
    ...PROJECT,
    base,
    appType: 'mpa',
    build: { outDir: directory },
    preview: { host: '127.0.0.1', port, strictPort: true },
  });
  return { url: server.resolvedUrls!.local[0]!, close: () => server.close() };
}

export function portOption(preset: number): Option {
  return new Option('--port <number>', 'the port to serve on; 0 takes a free one')
    .default(preset)
    .argParser((text) => {
      if (/^\d+$/.test(text) && Number(text) <= PORT_MAX) return Number(text);
      throw new InvalidArgumentError(`A port is a whole number from 0 to ${PORT_MAX}.`);
    });
}
