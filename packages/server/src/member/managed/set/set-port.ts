/**
 * The port on which a machine of a set answers probes and greetings, in plain HTTP, for as long as its process runs. A greeting has no
 * secret. It is signed with the first line of `cluster.key`, so that it can stand in for a join token (MS2).
 */
import { createHmac, randomBytes } from 'node:crypto';
import { get } from 'node:http';
import type { Greeting, MachineState } from '@synod/coordination/control/managed/set-entry.ts';
import { shortAnswerTo } from '@synod/network/http1/short-answer.ts';
import { sendText } from '@synod/network/http1/text-answers.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import { cannotListen } from '@synod/runtime/start/cannot-listen.ts';
import { HttpRoutes } from '../../../host/http/http-routes.ts';
import { Listeners } from '../../../host/listeners.ts';
import { isSameSecret } from '../../../services/access-keys/secret-seal.ts';
import { joinTokenText } from '../../../services/joining/join-token.ts';
import { KEY_TOKEN_ID, secretOfKey } from '../../../services/joining/token-check.ts';
import { hostAndPort, listenUrl, SET_OFFSET } from '../managed-config.ts';
import type { MemberPlace } from '../member-home.ts';

/** The number is the version of the format. */
const GREETING_PATH = '/greeting-1';
const GREETING_MS = 3_000;
const GREETING_LENGTH_MAX = 1_024;
/** Its own limit, so that the clients of the other ports cannot fail a probe. */
const CONNECTIONS = { connectionsMax: 64, connectionsPerAddressMax: 16 };

export interface OwnGreeting {
  readonly state: MachineState;
  /** Defined while it serves. */
  readonly cluster?: { readonly pin: string; readonly clusterId: string };
}

export interface HeardGreeting extends Greeting, Pick<OwnGreeting, 'cluster'> {}

export interface SetPortAnswers {
  /** Undefined: the machine has no key yet. */
  passphrase(): string | undefined;
  greeting(): OwnGreeting;
  /** Undefined: it is ready. */
  unreadiness(): Promise<string | undefined>;
}

/** @throws StartFailure (as a rejection) */
export async function openSetPort(
  place: MemberPlace,
  answers: () => SetPortAnswers,
  log: Log,
): Promise<void> {
  const routes = new HttpRoutes();
  routes.addText({ path: '/livez', answer: () => [200, 'ok'] });
  routes.addText({
    path: '/readyz',
    async answer() {
      const trouble = await answers().unreadiness();
      return trouble === undefined ? [200, 'ok'] : [503, trouble];
    },
  });
  routes.add({
    method: 'GET',
    path: GREETING_PATH,
    handler(_, response, { query: nonce }) {
      const passphrase = answers().passphrase();
      if (passphrase === undefined) return sendText(response, 503, 'this machine has no key yet\n');
      const text = JSON.stringify(answers().greeting());
      sendText(response, 200, `${signatureOf(passphrase, [nonce, place.address, text])}\n${text}\n`);
    },
  });
  const listeners = new Listeners({
    log,
    tls: undefined,
    limits: CONNECTIONS,
    explain: (urls, error) => cannotListen('probes', urls, error),
  });
  await listeners.http('set', [listenUrl(place, SET_OFFSET, 'http')], routes.handler());
}

/** The signature covers the address, because a name may still lead to an IP address that another machine has got. */
export async function greet(
  { address, basePort }: Omit<MemberPlace, 'name'>,
  passphrase: string,
): Promise<Omit<HeardGreeting, 'number'>> {
  const nonce = randomBytes(16).toString('hex');
  const url = `http://${hostAndPort(address, basePort + SET_OFFSET)}${GREETING_PATH}?${nonce}`;
  const request = get(url, { agent: false, signal: AbortSignal.timeout(GREETING_MS) });
  // A machine that is not up yet counts as silent.
  const answer = await shortAnswerTo(request, GREETING_LENGTH_MAX).catch(() => undefined);
  if (answer?.status !== 200) return { state: 'silent' };
  const [signature = '', text = ''] = answer.text.split('\n');
  return isSameSecret(signature, signatureOf(passphrase, [nonce, address, text]))
    ? JSON.parse(text)
    : { state: 'foreign' };
}

/** For the members that serve, at these addresses. */
export function tokenOfKey(
  passphrase: string,
  cluster: NonNullable<OwnGreeting['cluster']>,
  places: readonly Omit<MemberPlace, 'name'>[],
): string {
  const endpoints = places.map(({ address, basePort }) => `https://${hostAndPort(address, basePort)}`);
  return joinTokenText({
    ...cluster,
    role: 'voter',
    id: KEY_TOKEN_ID,
    secret: secretOfKey(passphrase),
    endpoints,
  });
}

function signatureOf(passphrase: string, parts: readonly string[]): string {
  return createHmac('sha256', passphrase)
    .update(`synod greeting ${JSON.stringify(parts)}`)
    .digest('hex');
}
