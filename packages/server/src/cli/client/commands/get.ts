/** `synod get`. */
import type { EtcdClient } from '@synod/client/etcd-client.ts';
import type { RangeRequest, RangeResponse } from '@synod/client/etcd-messages.ts';
import { RPC } from '@synod/client/rpc.ts';
import { clientCommand } from '../../../terminal/commands/client-command.ts';
import { badArguments } from '../../../terminal/commands/command-failure.ts';
import { booleanFlag } from '../../../terminal/commands/flags.ts';
import { EXIT_OK } from '../../../terminal/process/exit-codes.ts';
import { GET_FLAGS, rangeRequestOf } from '../key-requests.ts';

export const get = clientCommand({
  usage: '[options] <key> [range_end]',
  description: 'With [range_end], reads all keys from <key> up to but not including it.',
  flags: {
    ...GET_FLAGS,
    stream: booleanFlag('receive the response in parts; for very large results'),
  },
  examples: [
    'synod get greeting',
    'synod get --prefix config/                      all keys with this prefix',
    'synod get --prefix config/ --keys-only --limit 10',
    'synod get greeting --rev 7                      the value at revision 7',
    'synod get greeting --print-value-only > file',
    'synod get greeting -w json',
  ],
  async run({ words, flags, globals, client, print }) {
    const request = rangeRequestOf(words, flags);
    if (flags['print-value-only'] && globals['write-out'] !== 'simple')
      throw badArguments('print-value-only is only for `--write-out=simple`');
    const response = flags.stream
      ? await streamed(client, request, globals['command-timeout'])
      : await client.call(RPC.range, request, { isLocal: request.serializable === true });
    await print('range', {
      response,
      form: flags['print-value-only'] ? 'values' : flags['count-only'] ? 'count' : 'whole',
    });
    return EXIT_OK;
  },
});

/** Joins the parts into one response. As in etcd's client, later parts override earlier ones. */
async function streamed(
  client: EtcdClient,
  request: Partial<RangeRequest>,
  timeoutMs: number,
): Promise<RangeResponse> {
  const { streamedAnswers } = await import('@synod/client/streamed-answers.ts');
  let whole = RPC.range.response.empty();
  const kvs = [...whole.kvs];
  for await (const { range_response: part } of streamedAnswers(client, RPC.rangeStream, request, {
    timeoutMs,
  })) {
    if (part === undefined) continue;
    kvs.push(...part.kvs);
    whole = {
      header: part.header ?? whole.header,
      kvs,
      more: part.more || whole.more,
      count: part.count || whole.count,
    };
  }
  return whole;
}
