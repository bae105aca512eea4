/** The actions behind `synod access-key add`, `list` and `delete`. */

import { randomBytes } from 'node:crypto';
import type { Caller } from '@synod/coordination';
import {
  type AccessKeyCommand,
  type AccessKeyResult,
  accessKeysModule,
} from '@synod/coordination/access-keys/access-keys-module.ts';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import type { Passphrases } from '../../host/member-config.ts';
import { answered, type OwnCall, OwnCallError } from '../../host/own-calls.ts';
import { read, submit } from '../../host/service-calls.ts';
import { currentPassphrases, loginKeyId, sealSecret } from './secret-seal.ts';

/** An id has 20 characters and a secret 40, as those of AWS, which some tools check. */
const ID_PREFIX = 'SYND';
const ID_BYTES = 8;
const SECRET_BYTES = 20;

const REFUSALS: Readonly<Record<Exclude<AccessKeyResult['outcome'], 'done'>, string>> = {
  userUnknown: 'this user does not exist: add it with `synod user add`',
  keyUnknown: 'this access key does not exist: see `synod access-key list`',
  keyExists: 'the new id is in use: try again',
};

export function accessKeyActions(service: CoordinationService, passphrases: Passphrases) {
  return {
    add: ({ user }: { readonly user: string }, { caller }: OwnCall) =>
      addAccessKey(service, passphrases, { user }, caller),
    list: (_: object) => list(service),
    delete: ({ id }: { readonly id: string }, { caller }: OwnCall) =>
      change(service, { module: 'accessKeys', kind: 'deleteAccessKey', id }, caller).then(() => ({})),
  };
}

export async function addAccessKey(
  service: CoordinationService,
  passphrases: Passphrases,
  { user, isLogin = false }: { readonly user: string; readonly isLogin?: boolean },
  caller: Caller | undefined,
): Promise<Record<'id' | 'user' | 'secret', string>> {
  const [passphrase] = currentPassphrases(passphrases);
  if (passphrase === undefined)
    throw new OwnCallError(
      STATUS.failedPrecondition,
      'this member cannot encrypt a secret: write `openssl rand -hex 32` to a file, and give it to all members with --access-key-file',
    );
  const secret = randomBytes(SECRET_BYTES).toString('hex');
  const id = isLogin ? loginKeyId(secret) : ID_PREFIX + randomBytes(ID_BYTES).toString('hex').toUpperCase();
  const owner = { id, user };
  const key = { ...owner, sealedSecret: sealSecret(passphrase, owner, secret), createdMs: Date.now() };
  await change(service, { module: 'accessKeys', kind: 'addAccessKey', key }, caller);
  return { ...owner, secret };
}

async function list(
  service: CoordinationService,
): Promise<{ keys: Record<'id' | 'user' | 'created', string>[] }> {
  const keys = answered(await read(service, accessKeysModule, true, ({ byId }) => [...byId.values()]));
  keys.sort((one, other) => one.createdMs - other.createdMs);
  return {
    keys: keys.map(({ id, user, createdMs }) => ({ id, user, created: new Date(createdMs).toISOString() })),
  };
}

async function change(
  service: CoordinationService,
  command: AccessKeyCommand,
  caller: Caller | undefined,
): Promise<void> {
  const { outcome } = answered(await submit(service, accessKeysModule, command, caller));
  if (outcome !== 'done') throw new OwnCallError(STATUS.failedPrecondition, REFUSALS[outcome]);
}
