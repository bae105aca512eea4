/** Wrong passwords slow down their sender. PostgreSQL checks them, so the proxy holds back its answer. */
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { type SignInPace, senderOf } from '../../../base/passwords/sign-in-pace.ts';
import type { StartupRequest } from '../wire/messages.ts';

/** Counts a login. @returns how long the client must not learn its outcome */
export type LoginPace = (isRight: boolean) => number;

/** PostgreSQL cuts a longer name off, so all that begin alike are one user. */
const NAME_BYTES_MAX = 63;

export function roleOf({ parameters }: StartupRequest): string {
  return Buffer.from(parameters['user'] ?? '', 'latin1').toString('utf8', 0, NAME_BYTES_MAX);
}

export function loginPace(pace: SignInPace, client: Duplex, startup: StartupRequest): LoginPace {
  const sender = senderOf((client as Socket).remoteAddress, roleOf(startup));
  return (isRight) => pace.after(sender, isRight);
}
