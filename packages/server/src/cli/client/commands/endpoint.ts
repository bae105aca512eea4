/** `synod endpoint health|status|hashkv`. */

import { CallFailure } from '@synod/client/call-failure.ts';
import type { EtcdClient } from '@synod/client/etcd-client.ts';
import { ALARM_GET, ALARM_NAMES } from '@synod/client/etcd-messages.ts';
import { RPC } from '@synod/client/rpc.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { clientCommand } from '../../../terminal/commands/client-command.ts';
import { CommandFailure } from '../../../terminal/commands/command-failure.ts';
import { numberFlag } from '../../../terminal/commands/flags.ts';
import { EXIT_FAILED, EXIT_OK } from '../../../terminal/process/exit-codes.ts';
import { printable } from '../../../terminal/process/help-layout.ts';
import type { Terminal } from '../../../terminal/process/terminal.ts';
import { askHealth } from '../ask-health.ts';
import { type Asked, askEach, CLUSTER_FLAG, endpointsToAsk } from '../every-endpoint.ts';

export const endpointHealth = clientCommand({
  usage: '[options]',
  description:
    'A member is healthy if it answers a linearizable read and has no active alarm. With --cluster, `synod health` must agree too.',
  flags: CLUSTER_FLAG,
  examples: ['synod endpoint health --cluster', 'synod endpoint health --cluster -w table'],
  async run({ flags, globals, client, terminal, print }) {
    const endpoints = await endpointsToAsk(client, flags.cluster);
    const began = performance.now();
    const asked = await askEach(client, endpoints, async (only) => ({
      error: await healthProblem(only),
      tookMs: performance.now() - began,
    }));
    const rows = asked.map((one) => {
      const endpoint = one.endpoint.text;
      if (one.kind === 'answer') return { endpoint, ...one.answer };
      return { endpoint, tookMs: performance.now() - began, error: one.text };
    });
    // As in etcdctl, simple lines go to standard output for healthy members and to standard error for the others.
    const isSimple = globals['write-out'] === 'simple';
    await print('endpointHealth', isSimple ? rows.filter(({ error }) => error === '') : rows);
    for (const { endpoint, error } of rows)
      if (isSimple && error !== '')
        terminal.error(`${endpoint} is unhealthy: failed to commit proposal: ${error}\n`);
    if (rows.some(({ error }) => error !== '')) throw new CommandFailure(EXIT_FAILED, 'unhealthy cluster');
    const verdict = flags.cluster ? await askHealth(client) : undefined;
    if (verdict?.isOk === false)
      throw new CommandFailure(
        EXIT_FAILED,
        `unhealthy cluster: ${printable(verdict.findings[0]!.problem)} See \`synod health\`.`,
      );
    return EXIT_OK;
  },
});

const HEALTH_KEY = 'health';

/** '' if the member is healthy. */
async function healthProblem(client: EtcdClient): Promise<string> {
  try {
    await client.call(RPC.range, { key: HEALTH_KEY });
  } catch (error) {
    // A refusal shows that the member works.
    if (!hasCode(error, STATUS.permissionDenied)) throw error;
  }
  try {
    const { alarms } = await client.call(RPC.alarm, { action: ALARM_GET });
    return alarms.length === 0
      ? ''
      : `Active Alarm(s): ${alarms.map(({ alarm }) => ALARM_NAMES[alarm] ?? alarm).join(' ')}`;
  } catch (error) {
    if (hasCode(error, STATUS.permissionDenied)) return '';
    throw error;
  }
}

function hasCode(error: unknown, code: number): boolean {
  return error instanceof CallFailure && error.status.code === code;
}

export const endpointStatus = clientCommand({
  usage: '[options]',
  description: `Columns of -w simple: endpoint, member ID, version, storage version, store size, size in use, share not in use, quota, is
leader, is learner, Raft term, Raft index, applied index, errors, downgrade target, downgrade enabled.`,
  flags: CLUSTER_FLAG,
  examples: ['synod endpoint status --cluster -w table'],
  async run({ flags, client, terminal, print }) {
    const endpoints = await endpointsToAsk(client, flags.cluster);
    const asked = await askEach(client, endpoints, (only) => only.call(RPC.status));
    await print('endpointStatus', answersOf(asked, 'status', terminal));
    return asked.every(({ kind }) => kind === 'answer') ? EXIT_OK : EXIT_FAILED;
  },
});

export const endpointHash = clientCommand({
  usage: '[options]',
  description: 'Members with the same data have the same hash at the same revision.',
  flags: { ...CLUSTER_FLAG, rev: numberFlag('hash the data up to this revision; 0: the latest') },
  examples: ['synod endpoint hashkv --cluster', 'synod endpoint hashkv --cluster --rev 100 -w table'],
  async run({ flags, client, terminal, print, isGiven }) {
    const endpoints = await endpointsToAsk(client, flags.cluster);
    const asked = await askEach(client, endpoints, (only) =>
      only.call(RPC.hashRevision, { revision: flags.rev }, { isPatient: !isGiven('command-timeout') }),
    );
    await print('endpointHash', answersOf(asked, 'hash', terminal));
    return asked.every(({ kind }) => kind === 'answer') ? EXIT_OK : EXIT_FAILED;
  },
});

/** The successful answers. Failures are reported on standard error. */
function answersOf<Answer>(
  asked: readonly Asked<Answer>[],
  what: string,
  terminal: Terminal,
): { readonly endpoint: string; readonly response: Answer }[] {
  return asked.flatMap((one) => {
    const endpoint = one.endpoint.text;
    if (one.kind === 'answer') return [{ endpoint, response: one.answer }];
    terminal.error(`Failed to get the ${what} of endpoint ${endpoint} (${one.text})\n`);
    return [];
  });
}
