/** Wrong passwords slow down their sender. PostgreSQL checks them, so the proxy holds back its answer. */
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { type SignInPace, senderOf } from '../../../base/passwords/sign-in-pace.ts';
import type { StartupRequest } from '../wire/messages.ts';

/** Counts a login. @returns how long the client must not learn its outcome */
export type LoginPace = (isRight: boolean) => number;

/** PostgreSQL cuts a longer name off, so all that begin alike are one user. */
const NAME_BYTES_MAX = 63;

export function loginPace(pace: SignInPace, client: Duplex, { parameters }: StartupRequest): LoginPace {
  const sender = senderOf(
    (client as Socket).remoteAddress,
    (parameters['user'] ?? '').slice(0, NAME_BYTES_MAX),
  );
  return (isRight) => pace.after(sender, isRight);
}
