/** The calls behind `synod access-key add`, `list` and `delete`. All need the root role. */

import { randomBytes } from 'node:crypto';
import {
  type AccessKeyCommand,
  type AccessKeyResult,
  accessKeysModule,
} from '@synod/coordination/access-keys/access-keys-module.ts';
import type { CoordinationService, ServiceFailure } from '@synod/coordination/service/service-api.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { type OwnCall, OwnCallError } from '../host/own-calls.ts';
import { read, submit } from '../host/service-calls.ts';
import { sealSecret } from './secret-seal.ts';

/** An id has 20 characters and a secret 40, as those of AWS, which some tools check. */
const ID_PREFIX = 'SYND';
const ID_BYTES = 8;
const SECRET_BYTES = 20;

const REFUSALS: Readonly<Record<Exclude<AccessKeyResult['outcome'], 'done'>, string>> = {
  userUnknown: 'this user does not exist: add it with `synod user add`',
  keyUnknown: 'this access key does not exist: see `synod access-key list`',
  keyExists: 'the new id is in use: try again',
};

export async function answerAccessKeyCall(
  service: CoordinationService,
  passphrases: readonly string[],
  call: OwnCall,
): Promise<object> {
  if (service.accessRefusal(call.caller, 'root') !== undefined)
    throw new OwnCallError(STATUS.permissionDenied, 'permission denied: access keys need the root role');
  switch (call.action) {
    case 'add':
      return await add(service, passphrases, call);
    case 'list':
      return await list(service);
    case 'delete':
      await change(service, { module: 'accessKeys', kind: 'deleteAccessKey', id: textOf(call, 'id') }, call);
      return {};
    default:
      throw new OwnCallError(STATUS.unimplemented, 'the actions for access keys are add, list and delete');
  }
}

async function add(
  service: CoordinationService,
  [passphrase]: readonly string[],
  call: OwnCall,
): Promise<object> {
  if (passphrase === undefined)
    throw new OwnCallError(
      STATUS.failedPrecondition,
      'this member cannot encrypt a secret: write `openssl rand -hex 32` to a file, and give it to all members with --access-key-file',
    );
  const owner = {
    id: ID_PREFIX + randomBytes(ID_BYTES).toString('hex').toUpperCase(),
    user: textOf(call, 'user'),
  };
  const secret = randomBytes(SECRET_BYTES).toString('hex');
  const key = { ...owner, sealedSecret: sealSecret(passphrase, owner, secret), createdMs: Date.now() };
  await change(service, { module: 'accessKeys', kind: 'addAccessKey', key }, call);
  return { ...owner, secret };
}

async function list(service: CoordinationService): Promise<object> {
  const keys = await read(service, accessKeysModule, true, ({ byId }) => [...byId.values()]);
  if (!Array.isArray(keys)) throw unanswered(keys);
  keys.sort((one, other) => one.createdMs - other.createdMs);
  return {
    keys: keys.map(({ id, user, createdMs }) => ({ id, user, created: new Date(createdMs).toISOString() })),
  };
}

async function change(
  service: CoordinationService,
  command: AccessKeyCommand,
  { caller }: OwnCall,
): Promise<void> {
  const result = await submit(service, accessKeysModule, command, caller);
  if (result.kind === 'serviceFailure') throw unanswered(result);
  if (result.kind === 'failure')
    throw new OwnCallError(
      STATUS.failedPrecondition,
      `the cluster refused the change (${result.reason.code}): see \`synod endpoint status\``,
    );
  if (result.outcome !== 'done') throw new OwnCallError(STATUS.failedPrecondition, REFUSALS[result.outcome]);
}

function unanswered({ code }: ServiceFailure): OwnCallError {
  return new OwnCallError(
    STATUS.unavailable,
    `the cluster did not answer (${code}): see \`synod endpoint status\``,
  );
}

function textOf({ input }: OwnCall, name: string): string {
  const value = (input as Record<string, unknown> | null)?.[name];
  if (typeof value !== 'string')
    throw new OwnCallError(STATUS.invalidArgument, `the call needs a text as \`${name}\``);
  return value;
}
