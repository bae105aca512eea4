/** Calls a cluster with a token. The secret goes only to a server whose certificate comes from the pinned authority (MC1). */

import { get } from 'node:https';
import { CallFailure } from '@synod/client/call-failure.ts';
import { parseEndpoint } from '@synod/client/endpoint.ts';
import { EtcdClient } from '@synod/client/etcd-client.ts';
import { type ActionInput, type ActionOutput, callOwn, type OwnService } from '@synod/client/own-calls.ts';
import { STATUS, type StatusCode } from '@synod/network/grpc/status.ts';
import { shortAnswerTo } from '@synod/network/http1/short-answer.ts';
import { certificateBlocks } from '@synod/network/tls/pem-file.ts';
import { pollUntil } from '@synod/runtime/time/waiting.ts';
import { AUTHORITY_PATH, JoinRefusal, type JoinToken, newTokenAdvice, pinOf } from './join-token.ts';

const DIAL_TIMEOUT_MS = 10_000;
const CALL_TIMEOUT_MS = 60_000;
/** How long a cluster may answer that it is busy. */
const BUSY_MS_MAX = 30_000;
const PAUSE_MS = 500;
const AUTHORITIES_LENGTH_MAX = 64 * 1024;
const BUSY: ReadonlySet<StatusCode> = new Set([STATUS.unavailable, STATUS.deadlineExceeded]);

class OtherAuthority extends Error {}

/**
 * The service must be one that `takesTokens`, and its action must be safe to repeat. `authorities` is the pinned one, in PEM.
 * @throws JoinRefusal (as a rejection)
 */
export async function callWithToken<Actions, Name extends keyof Actions & string>(
  token: JoinToken,
  service: OwnService<Actions>,
  action: Name,
  input: ActionInput<Actions[Name]>,
  tellWaiting?: (text: string) => void,
): Promise<{ readonly output: ActionOutput<Actions[Name]>; readonly authorities: string }> {
  const authorities = await pinnedAuthority(token);
  const client = new EtcdClient({
    endpoints: token.endpoints.flatMap((url) => parseEndpoint(url) ?? []),
    dialTimeoutMs: DIAL_TIMEOUT_MS,
    commandTimeoutMs: DIAL_TIMEOUT_MS,
    keepaliveTimeMs: DIAL_TIMEOUT_MS,
    keepaliveTimeoutMs: DIAL_TIMEOUT_MS,
    user: undefined,
    tls: {
      authorities: Buffer.from(authorities),
      certificate: undefined,
      key: undefined,
      isVerified: true,
      isDefault: true,
    },
    nameOf: () => 'the token',
  });
  const request = Object.assign({ tokenId: token.id, tokenSecret: token.secret }, input);
  let toldReason = '';
  try {
    const attempt = async (waitedMs: () => number) => {
      try {
        return {
          output: await callOwn(client, service, action, request, { waitMs: CALL_TIMEOUT_MS }),
          authorities,
        };
      } catch (error) {
        if (!(error instanceof CallFailure)) throw error;
        if (error.kind !== 'call' || !BUSY.has(error.status.code) || waitedMs() > BUSY_MS_MAX)
          throw new JoinRefusal(error.message);
        if (error.message !== toldReason)
          tellWaiting?.(`tries again for up to ${BUSY_MS_MAX / 1000} s: ${error.message}`);
        toldReason = error.message;
      }
      return undefined;
    };
    return await pollUntil(attempt, { everyMs: PAUSE_MS });
  } finally {
    client.close();
  }
}

async function pinnedAuthority({ endpoints, pin, role }: JoinToken): Promise<string> {
  const over = new AbortController();
  const timer = setTimeout(() => over.abort(), DIAL_TIMEOUT_MS);
  try {
    return await Promise.any(endpoints.map((url) => authorityAt(url, pin, over.signal)));
  } catch (error) {
    const errors: NodeJS.ErrnoException[] = (error as AggregateError).errors;
    const other = endpoints.find((_, at) => errors[at] instanceof OtherAuthority);
    if (other !== undefined)
      throw new JoinRefusal(
        `the server at ${other} does not have the authority that the token pins, and was not told the secret. The token is for another cluster, or its authority is retired. ${newTokenAdvice(role)}`,
      );
    const reasons = errors.map(
      ({ name, code, message }, at) =>
        `${endpoints[at]}: ${name === 'AbortError' ? 'no answer' : (code ?? message)}`,
    );
    throw new JoinRefusal(
      `no member that the token names answers (${reasons.join('; ')}). Start one, or open the firewall for its port. If they are lost, run \`synod token create\` on a member that is left.`,
    );
  } finally {
    clearTimeout(timer);
    over.abort();
  }
}

/** Nothing verifies this connection. It carries no secret, and only a certificate that matches the pin is taken from it. */
async function authorityAt(url: string, pin: string, signal: AbortSignal): Promise<string> {
  const request = get(url + AUTHORITY_PATH, { rejectUnauthorized: false, agent: false, signal });
  const { text } = await shortAnswerTo(request, AUTHORITIES_LENGTH_MAX);
  const pinned = certificateBlocks(text).find((block) => pinOf(block) === pin);
  if (pinned === undefined) throw new OtherAuthority();
  return `${pinned}\n`;
}
