/** Starts a single member as a process of `synod start`, on free ports. */

import { scratchDirectory } from '@synod/runtime/test/scratch-directory.ts';
import type { Ending } from '../member/test-cluster.ts';
import { freeBasePort, SynodProcess } from './synod-process.ts';

export function flags(directory: string, port: number): string[] {
  const [client, peer] = [`http://127.0.0.1:${port}`, `http://127.0.0.1:${port + 1}`];
  return [
    `--data-dir=${directory}`,
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
    `--listen-peer-urls=${peer}`,
    `--initial-advertise-peer-urls=${peer}`,
  ];
}

/** Resolves when the member serves. */
export async function ready(
  context: Ending,
  environment: Readonly<Record<string, string>> = {},
): Promise<{ readonly member: SynodProcess; readonly directory: string; readonly port: number }> {
  const directory = scratchDirectory(context);
  for (;;) {
    const port = await freeBasePort(1);
    const member = new SynodProcess(context, ['start', ...flags(directory, port)], environment);
    try {
      await member.line(/"msg":"ready to serve client requests"/);
      return { member, directory, port };
    } catch (error) {
      if (!/is taken/.test(member.said)) throw error;
    }
  }
}
