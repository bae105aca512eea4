/** `synod import-znodes`: copies the znodes of a running ZooKeeper ensemble into a cluster that serves its protocol. */
import { randomBytes } from 'node:crypto';
import { EXIT_FAILED, EXIT_OK, EXIT_USAGE } from '../../../cli/process/exit-codes.ts';
import { ProgressLine } from '../../../cli/process/progress-line.ts';
import { type CopyReport, copyTree, type LeftReason } from './copy-tree.ts';
import { type ServerPlace, ZooKeeperClient } from './zookeeper-client.ts';

export interface ImportOptions {
  readonly sourceAuth?: string;
  readonly targetAuth?: string;
  readonly overwrite?: boolean;
}

/** Paths that are shown for each reason. */
const SHOWN_MAX = 10;
const PORT = 2181;

const REASONS: Readonly<Record<LeftReason, string>> = {
  ephemeral: 'ephemeral znodes, which belong to sessions of the source',
  unreadable: 'may not be read: give --source-auth',
  hiddenPasswords:
    'their access lists hide password hashes: give --source-auth with the right to administer them',
  alreadyThere: 'were in the target already, and stay as they are: --overwrite replaces their data',
  refused:
    'the target refused them: give --target-auth, or look at its quotas and for the scheme sasl in their access lists',
  vanished: 'were deleted during the copy',
  sequenceRestarts: 'sequential children may get numbers again that were used before',
};

/** With these, the target lacks a znode and all below it. A script must not go on as after a complete copy. */
const LOSSES: readonly LeftReason[] = ['unreadable', 'hiddenPasswords', 'refused'];

/** @returns the exit code */
export async function importZnodes(source: string, target: string, options: ImportOptions): Promise<number> {
  const places = [placeOf(source), placeOf(target)] as const;
  const wrong = places[0] === undefined ? source : places[1] === undefined ? target : undefined;
  if (places[0] === undefined || places[1] === undefined) {
    process.stderr.write(`synod import-znodes: ${wrong} is no address: it must be HOST:PORT of one server\n`);
    return EXIT_USAGE;
  }
  const progress = new ProgressLine({ quiet: false });
  const clients: ZooKeeperClient[] = [];
  try {
    const from = await opened(places[0], options.sourceAuth, clients);
    const to = await opened(places[1], options.targetAuth, clients);
    // With an identity of its own, the copy can create children below znodes that are closed to others.
    await to.authenticate(`synod-import:${randomBytes(16).toString('hex')}`);
    const report = await copyTree({
      source: from,
      target: to,
      overwrite: options.overwrite === true,
      onProgress: (copied) => progress.show(() => `${copied} znodes copied`),
    });
    progress.clear();
    process.stdout.write(reportText(report));
    return LOSSES.some((reason) => report.left.has(reason)) ? EXIT_FAILED : EXIT_OK;
  } catch (error) {
    progress.clear();
    process.stderr.write(`synod import-znodes: ${(error as Error).message}\n`);
    return EXIT_FAILED;
  } finally {
    await Promise.all(clients.map((client) => client.close()));
  }
}

async function opened(
  place: ServerPlace,
  credentials: string | undefined,
  clients: ZooKeeperClient[],
): Promise<ZooKeeperClient> {
  const client = await ZooKeeperClient.open(place);
  clients.push(client);
  if (credentials !== undefined) await client.authenticate(credentials);
  return client;
}

function placeOf(text: string): ServerPlace | undefined {
  const [, bracketed, plain, port] = /^(?:\[([^\]]+)\]|([^:/,\s]+))(?::(\d{1,5}))?$/.exec(text) ?? [];
  const host = bracketed ?? plain;
  return host === undefined ? undefined : { host, port: port === undefined ? PORT : Number(port) };
}

export function reportText({ copied, bytes, changed, left }: CopyReport): string {
  const lines = [`copied ${copied} znodes with ${bytes} bytes of data`];
  if (changed.length > 0)
    lines.push(`changed in the source during the copy, so compare them: ${listed(changed)}`);
  for (const [reason, paths] of left)
    lines.push(`left ${paths.length}: ${REASONS[reason]}: ${listed(paths)}`);
  lines.push('containers and znodes with a TTL became persistent: clients cannot tell them apart');
  return `${lines.join('\n')}\n`;
}

function listed(paths: readonly string[]): string {
  const shown = paths.slice(0, SHOWN_MAX).map((path) => Buffer.from(path, 'latin1').toString());
  return paths.length > SHOWN_MAX
    ? `${shown.join(' ')} and ${paths.length - SHOWN_MAX} more`
    : shown.join(' ');
}
