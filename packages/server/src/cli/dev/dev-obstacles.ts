/**
 * Checks that `synod dev` can start, before any member runs. If one port is taken, the other members would still found a cluster,
 * and its data would be bound to these ports.
 */
import { readdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { portOf } from '@synod/network/sockets/socket-url.ts';
import { readIdentityFile } from '@synod/runtime/start/identity-file.ts';
import { StartFailure } from '@synod/runtime/start/start-failure.ts';
import type { TakenDirectories } from '@synod/runtime/start/taken-directories.ts';
import { takePlaces } from '../../member/take-places.ts';
import { EXIT_FAILED, EXIT_USAGE } from '../../terminal/process/exit-codes.ts';
import { type DevMemberSpec, type DevOptions, votersIn } from './dev-options.ts';

export interface DevObstacle {
  readonly message: string;
  readonly exitCode: number;
}

export async function devObstacle(
  specs: readonly DevMemberSpec[],
  { dataDir }: Pick<DevOptions, 'dataDir'>,
): Promise<DevObstacle | undefined> {
  const options = await otherOptions(votersIn(specs), dataDir);
  if (options !== undefined)
    return {
      message: `the data in ${dataDir} was made with ${options}. Start with these, or give another --data-dir.`,
      exitCode: EXIT_USAGE,
    };
  const taken: TakenDirectories[] = [];
  try {
    for (const spec of specs) taken.push(await placesOf(spec));
    return undefined;
  } catch (error) {
    if (!(error instanceof StartFailure)) throw error;
    const { name } = specs[taken.length]!;
    return { message: `${name} could not start: ${error.message}`, exitCode: EXIT_FAILED };
  } finally {
    for (const directories of taken) directories.release();
  }
}

function placesOf({
  dataDirectory,
  peerUrl,
  clientUrl,
  otherUrls,
}: DevMemberSpec): Promise<TakenDirectories> {
  return takePlaces({
    dataDirectory: resolve(dataDirectory),
    listenPeerUrls: [peerUrl],
    listenClientUrls: [clientUrl, ...otherUrls.map(({ url }) => url.replace(/^\w+:/, 'http:'))],
    listenClientHttpUrls: [],
    listenMetricsUrls: [],
  });
}

/**
 * The options that the existing data was created with, if the given ones are different and the members could not find each other.
 * Undefined if the options fit, or if no member ever took part in a cluster.
 */
async function otherOptions(specs: readonly DevMemberSpec[], dataDir: string): Promise<string | undefined> {
  const wanted = textOf(specs.map(({ peerUrl }) => peerUrl));
  for (const name of membersIn(dataDir)) {
    const directory = join(dataDir, name);
    const founders = readIdentityFile(directory)?.founders ?? [];
    const urls = founders.flatMap(({ peerUrls }) => peerUrls);
    // A single member does not need to be found.
    const isLone = founders.length === 1 && specs.length === 1;
    if (urls.length === 0 || isLone || textOf(urls) === wanted) continue;
    // Loaded only here: reading a journal needs most of a member's code.
    const { hasRecords } = await import('@synod/runtime/start/taken-part.ts');
    const { NodeDisk } = await import('@synod/runtime/storage/node-disk.ts');
    if (!hasRecords(new NodeDisk(directory))) continue;
    // The first member's peer port is the base port plus one.
    const basePort = Math.min(...urls.map(portOf)) - 1;
    return `--members ${founders.length} --base-port ${basePort}`;
  }
  return undefined;
}

function membersIn(dataDir: string): string[] {
  try {
    return readdirSync(dataDir).filter((name) => /^m\d$/.test(name));
  } catch {
    return [];
  }
}

function textOf(urls: readonly string[]): string {
  return [...urls].sort().join();
}
