/** `synod import-consul`: copies the KV and the catalogue of a running Consul into a cluster that serves Consul's clients. */
import { EXIT_FAILED, EXIT_OK, EXIT_USAGE } from '../../../cli/process/exit-codes.ts';
import { ProgressLine } from '../../../cli/process/progress-line.ts';
import { type CatalogueTally, importCatalogue } from './catalogue-import.ts';
import { ConsulFailure, ConsulHttp } from './consul-http.ts';
import { consulUrl } from './consul-url.ts';

export interface ImportConsulOptions {
  readonly sourceToken?: string;
  readonly targetToken?: string;
  /** Only the keys that begin like this. */
  readonly prefix: string;
  /** Which nodes. Default: `external`, or `none` with a prefix. */
  readonly catalog?: 'external' | 'all' | 'none';
  readonly overwrite?: boolean;
}

/** What the source says about a key. */
interface Pair {
  readonly Flags: number | bigint;
  readonly Value: string | null;
  readonly Session?: string;
}

interface Tally {
  copied: number;
  /** Was locked at the source. The lock belongs to a session there. */
  locked: number;
  /** Names of keys that the target has already. */
  readonly kept: string[];
  /** Names that the target refuses, or that a URL would turn into other names. */
  readonly impossible: string[];
}

const IMPOSSIBLE_NAME = /^[\s/]|\s$|\/\/|(^|\/)\.\.?($|\/)|[^\p{L}\p{M}\p{N}\p{P}\p{S} ]/u;
const AT_ONCE = 16;
const SHOWN_MAX = 10;

/** @returns the exit code */
export async function importConsul(
  source: string,
  target: string,
  options: ImportConsulOptions,
): Promise<number> {
  const urls = [source, target].map(consulUrl);
  const [from, to] = urls;
  if (from === undefined || to === undefined) {
    const wrong = from === undefined ? source : target;
    process.stderr.write(`synod import-consul: ${wrong} is no address: it must be HOST:PORT or a URL\n`);
    return EXIT_USAGE;
  }
  const progress = new ProgressLine({ quiet: false });
  try {
    const sides = {
      source: new ConsulHttp({ url: from, token: options.sourceToken }),
      target: new ConsulHttp({ url: to, token: options.targetToken }),
    };
    const showing = (what: string) => (done: number, all: number) =>
      progress.show(() => `${done} of ${all} ${what}`);
    const report = (lines: readonly string[]): void => {
      progress.clear();
      process.stdout.write(`${lines.join('\n')}\n`);
    };
    const tally = await copyKeys(sides.source, sides.target, { ...options, onProgress: showing('keys') });
    report(linesOfKeys(tally));
    const { prefix, catalog = prefix === '' ? 'external' : 'none', overwrite = false } = options;
    if (catalog !== 'none')
      report(
        linesOfCatalogue(
          await importCatalogue({
            ...sides,
            copiesAgents: catalog === 'all',
            overwrite,
            onProgress: showing('nodes'),
          }),
        ),
      );
    if (sides.source.hasHidden)
      report(['the source has more than --source-token may read, and that was not copied']);
    if (tally.impossible.length > 0)
      throw new ConsulFailure(
        `${tally.impossible.length} keys were not copied, because no path can say their names. Rename them: ${some(tally.impossible)}`,
      );
    return EXIT_OK;
  } catch (error) {
    progress.clear();
    if (!(error instanceof ConsulFailure)) throw error;
    process.stderr.write(`synod import-consul: ${error.message}\n`);
    return EXIT_FAILED;
  }
}

async function copyKeys(
  source: ConsulHttp,
  target: ConsulHttp,
  {
    prefix,
    overwrite,
    onProgress,
  }: ImportConsulOptions & { readonly onProgress: (done: number, all: number) => void },
): Promise<Tally> {
  const all = await source.list<string>(`/v1/kv/${encoded(prefix)}?keys&consistent`);
  const names = all.filter((name) => !IMPOSSIBLE_NAME.test(name));
  const impossible = all.filter((name) => IMPOSSIBLE_NAME.test(name)).map((name) => JSON.stringify(name));
  const tally: Tally = { copied: 0, locked: 0, kept: [], impossible };
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < names.length) {
      const name = names[next++]!;
      const [pair] = await source.list<Pair>(`/v1/kv/${encoded(name)}`);
      // Deleted since the list was made.
      if (pair === undefined) continue;
      const condition = overwrite === true ? '' : '&cas=0';
      const written = await target.put(
        `/v1/kv/${encoded(name)}?flags=${pair.Flags}${condition}`,
        Buffer.from(pair.Value ?? '', 'base64'),
      );
      if (written === true) tally.copied++;
      else tally.kept.push(name);
      if (pair.Session !== undefined) tally.locked++;
      onProgress(tally.copied + tally.kept.length, names.length);
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, worker)).finally(() => {
    // After a failure, the other workers stop too.
    next = names.length;
  });
  return tally;
}

function linesOfKeys({ copied, locked, kept }: Tally): readonly string[] {
  const lines = [`copied ${copied} keys`, ...linesOfKept(kept)];
  if (locked > 0) lines.push(`${locked} were locked by sessions of the source; the copies are not locked`);
  return lines;
}

function linesOfCatalogue({ nodes, services, checks, kept, ofAgents }: CatalogueTally): readonly string[] {
  const lines = [`copied ${nodes} nodes, ${services} services and ${checks} checks`, ...linesOfKept(kept)];
  if (ofAgents.length > 0)
    lines.push(
      `left the services of ${ofAgents.length} agents, which must register again (--catalog all copies them): ${some(ofAgents)}`,
    );
  return lines;
}

function linesOfKept(kept: readonly string[]): readonly string[] {
  return kept.length === 0
    ? []
    : [`left ${kept.length} that the target has already (--overwrite replaces them): ${some(kept)}`];
}

function some(names: readonly string[]): string {
  const more = names.length > SHOWN_MAX ? ` and ${names.length - SHOWN_MAX} more` : '';
  return names.toSorted().slice(0, SHOWN_MAX).join(' ') + more;
}

/** Slashes stay, since they separate folders. */
function encoded(name: string): string {
  return name.split('/').map(encodeURIComponent).join('/');
}
