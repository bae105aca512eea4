/** `synod import-znodes`: makes the znodes of a cluster that serves ZooKeeper's protocol equal to those of a running ensemble. */
import { randomBytes } from 'node:crypto';
import type { ImportOptions, Side } from '../../../services/imports/copying/import-options.ts';
import { runImport, sourceNumberOf } from '../../../services/imports/copying/run-import.ts';
import { ToolDialer } from '../../../services/imports/copying/tool-dialer.ts';
import { CommandFailure } from '../../../terminal/commands/command-failure.ts';
import { EXIT_USAGE } from '../../../terminal/process/exit-codes.ts';
import { TreeCopy } from './copy-tree.ts';
import { ZooKeeperClient } from './zookeeper-client.ts';

export interface ImportZnodesOptions extends ImportOptions {
  readonly sourceAuth?: string;
  readonly targetAuth?: string;
  readonly sourceSasl?: string;
  readonly targetSasl?: string;
}

const PORT = 2181;

/** @returns the exit code */
export function importZnodes(source: string, target: string, options: ImportZnodesOptions): Promise<number> {
  return runImport('import-znodes', options, () => {
    const [from, to] = [dialerOf('source', source, options), dialerOf('target', target, options)];
    // With an identity of its own, the copy can keep rights to znodes that are closed to others.
    const own = `synod-import:${randomBytes(16).toString('hex')}`;
    return new TreeCopy({
      openSource: () => opened(from, options.sourceSasl, [options.sourceAuth]),
      openTarget: () => opened(to, options.targetSasl, [options.targetAuth, own]),
      sourceNumber: sourceNumberOf(from.name),
      options,
    });
  });
}

async function opened(
  dialer: ToolDialer,
  login: string | undefined,
  identities: readonly (string | undefined)[],
): Promise<ZooKeeperClient> {
  const client = await ZooKeeperClient.openWith(dialer);
  if (login !== undefined) await client.logIn(login);
  for (const credentials of identities) if (credentials !== undefined) await client.authenticate(credentials);
  return client;
}

/** @throws CommandFailure */
function dialerOf(side: Side, text: string, options: ImportOptions): ToolDialer {
  const [, scheme, bracketed, plain, port = PORT] =
    /^(?:(tcp|tls):\/\/)?(?:\[([^\]]+)\]|([^:/,@\s]+))(?::(\d{1,5}))?$/.exec(text) ?? [];
  const host = bracketed ?? plain;
  if (host === undefined)
    throw new CommandFailure(
      EXIT_USAGE,
      `the ${side} is no address: it must be HOST:PORT or tls://HOST:PORT of one server`,
    );
  const isSecure = scheme === undefined ? undefined : scheme === 'tls';
  return ToolDialer.ofSide(side, { host, port: Number(port), isSecure }, options);
}
