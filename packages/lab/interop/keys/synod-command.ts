/** Runs `synod` and `etcdctl` with the same arguments, and removes from their outputs the numbers that always differ. */
import { until } from '@synod/network/test/until.ts';
import { SYNOD } from '../../harness/paths.ts';
import { type Endpoints, etcdctlAnyExit, type Finished } from './etcdctl/etcdctl.ts';

export interface Output {
  readonly code: number | null;
  readonly stdout: string;
}

/** Runs both clients one after the other, with the same preparation before each. */
export async function outputsOfBoth(
  endpoints: Endpoints,
  {
    before = [],
    args,
    stdin = '',
  }: {
    readonly before?: readonly (readonly string[])[];
    readonly args: readonly string[];
    readonly stdin?: string;
  },
): Promise<{ readonly etcdctl: Output; readonly synod: Output }> {
  const prepare = async (): Promise<void> => {
    for (const line of before) {
      const { code, stderr } = await etcdctlAnyExit(endpoints, line);
      if (code !== 0) throw new Error(`etcdctl ${line.join(' ')}: ${stderr}`);
    }
  };
  const outputOf = async (program?: typeof SYNOD): Promise<Output> => {
    await prepare();
    return normalized(await etcdctlAnyExit(endpoints, args, stdin, program));
  };
  // The status shows the sizes of the store, which change when it commits. So the status must stand still during the comparison.
  const isStatus = args[0] === 'endpoint' && args[1] === 'status';
  return until('the status stands still', async () => {
    const outputs = { etcdctl: await outputOf(), synod: await outputOf(SYNOD) };
    return (!isStatus || (await outputOf()).stdout === outputs.etcdctl.stdout) && outputs;
  });
}

/** Characters with which etcdctl draws tables since 3.6 → those that it used before and synod uses. */
const BORDERS: readonly (readonly [drawn: RegExp, plain: string])[] = [
  [/[┌┬┐├┼┤└┴┘]/g, '+'],
  [/─/g, '-'],
  [/│/g, '|'],
];

/**
 * Replaces revisions, ids, sizes and times by N, and lease ids by L. Removes the field names of etcdctl 3.4 from the answers of
 * transactions, because synod prints them in addition to the current ones.
 */
export function normalized({ code, stdout }: Finished): Output {
  const plain = BORDERS.reduce((text, [drawn, character]) => text.replace(drawn, character), stdout);
  return {
    code,
    stdout: withoutFormerNames(plain)
      .replace(
        /"(\w*revision|member_id|raft\w+|dbSize\w*|leader|ID|id|TTL|ttl|lease|hash)":-?\d+/gi,
        '"$1":N',
      )
      .replace(
        /"(Revision|Raft\w+|\w*ModRevision|\w*CreateRevision|HashRevision|DBSize\w*|ID|\w*Lease)" : -?\d+$/gm,
        '"$1" : N',
      )
      .replace(/"ID" : [0-9a-f]{16}(?=\n"TTL")/g, '"ID" : L')
      .replace(/, \d+(\.\d+)? [kMG]?B(?=, )/g, ', N')
      .replace(/"took":"[^"]*"|took = \S+|took \S+s$/gm, 'took')
      .replace(/lease [0-9a-f]{16}/g, 'lease L')
      .replace(/remaining\(\d+s\)/g, 'remaining(N)'),
  };
}

function withoutFormerNames(text: string): string {
  if (!text.startsWith('{') || !text.includes('"Response":{"response_')) return text;
  const former = /^Response(Range|Put|DeleteRange)$/;
  // Converts 64-bit numbers to texts, because JSON.parse would round them.
  const exact = text.replace(/:(\d{16,})/g, ':"$1"');
  const json = JSON.stringify(JSON.parse(exact, (key, value) => (former.test(key) ? undefined : value)));
  return `${json.replace(/:"(\d{16,})"/g, ':$1')}\n`;
}
