/** /v1/acl/token: a token is a user (`token-users.ts`), and its policies are that user's roles. */
import { randomUUID } from 'node:crypto';
import { type ConsulAnswer, json } from '../calls/answer.ts';
import { badRequest, ConsulError } from '../calls/consul-error.ts';
import type { JsonFields } from '../calls/json.ts';
import { tokenOf } from '../calls/request-token.ts';
import { isUuid, uuidFrom } from '../calls/uuid.ts';
import { type AclAccounts, linkTo } from './acl-accounts.ts';
import { ANONYMOUS, accessorOf, tokenOfUser, userOfToken } from './token-users.ts';

/** What Consul shows in place of a secret that the caller may not see. */
const HIDDEN = '<hidden>';
/** To ignore one of these would give a token other rights, or a longer life, than the client asked for. */
const NOT_SERVED = [
  'ExpirationTTL',
  'ExpirationTime',
  'Roles',
  'ServiceIdentities',
  'NodeIdentities',
  'TemplatedPolicies',
];

export async function listTokens(accounts: AclAccounts): Promise<ConsulAnswer> {
  const { facts, call } = accounts;
  const accessors = new Set([ANONYMOUS, ...facts.userNames().flatMap((name) => tokenOfUser(name) ?? [])]);
  const tokens = await Promise.all([...accessors].map((accessor) => shown(accounts, accessor)));
  const policy = call.query.get('policy') ?? '';
  // No token has one of Consul's roles.
  if (call.query.get('role')) return accounts.answer([]);
  return accounts.answer(
    tokens.filter(({ Policies }) => policy === '' || Policies?.some(({ ID }) => ID === policy)),
  );
}

export async function readToken(accounts: AclAccounts): Promise<ConsulAnswer> {
  return accounts.answer(await shown(accounts, accessorInPath(accounts)));
}

/** Also describes a user who signed in another way. */
export async function readOwnToken(accounts: AclAccounts): Promise<ConsulAnswer> {
  const { caller, headers, query } = accounts.call;
  const user = caller?.kind === 'user' ? caller.name : '';
  const secret = tokenOf(headers, query);
  const token = await shown(accounts, tokenOfUser(user) ?? uuidFrom(`user ${user}`), user);
  return accounts.answer({ ...token, SecretID: isUuid(secret) ? secret : HIDDEN });
}

export async function createToken(accounts: AclAccounts): Promise<ConsulAnswer> {
  const fields = accounts.call.fields();
  const secret = fields.text('SecretID') || randomUUID();
  if (!isUuid(secret)) throw new ConsulError(500, 'Invalid Token: SecretID is not a valid UUID');
  if (fields.text('AccessorID'))
    throw badRequest('the AccessorID of a new token follows from its secret: leave it out');
  return json({ ...(await write(accounts, accessorOf(secret), true)), SecretID: secret });
}

export async function updateToken(accounts: AclAccounts): Promise<ConsulAnswer> {
  const accessor = accessorInPath(accounts);
  const secret = accounts.call.fields().text('SecretID') ?? '';
  if (isUuid(secret) && accessorOf(secret) !== accessor)
    throw new ConsulError(500, 'the SecretID of a token cannot change: create a new token');
  // The anonymous token has no user until it is first written.
  const isNew = accounts.facts.user(userOfToken(accessor)) === undefined;
  return json(await write(accounts, accessor, isNew));
}

export async function deleteToken(accounts: AclAccounts): Promise<ConsulAnswer> {
  const accessor = accessorInPath(accounts);
  if (accessor === ANONYMOUS)
    throw new ConsulError(500, 'the anonymous token cannot be deleted: remove its policies');
  const { caller } = accounts.call;
  const user = userOfToken(accessor);
  if (caller?.kind === 'user' && caller.name === user)
    throw new ConsulError(500, 'a token cannot delete itself: use another one');
  await accounts.change({ module: 'auth', kind: 'deleteUser', user });
  await accounts.setNote(accessor, undefined);
  return json(true);
}

async function write(accounts: AclAccounts, accessor: string, isNew: boolean) {
  const fields = accounts.call.fields();
  const asked = NOT_SERVED.find((name) => isSet(fields.get(name)));
  if (asked !== undefined)
    throw badRequest(`${asked} is not supported: a token has Policies, and lasts until it is deleted`);
  const roles = fields.objects('Policies').map((link) => linkedRole(accounts, link));
  await accounts.checkTogether(roles);
  const CreateTime = isNew
    ? new Date().toISOString()
    : (await accounts.note(accessor)).fields.text('CreateTime');
  // With the roles, so that the index of the note rises when they change.
  const note = {
    Description: fields.text('Description'),
    Local: fields.boolean('Local'),
    CreateTime,
    Policies: roles,
  };
  const user = userOfToken(accessor);
  if (isNew)
    await accounts.change(
      { module: 'auth', kind: 'addUser', user, passwordHash: undefined },
      { userExists: 'Invalid Token: SecretID is already in use' },
    );
  await accounts.change({ module: 'auth', kind: 'replaceRoles', user, roles });
  await accounts.setNote(accessor, note);
  return shown(accounts, accessor);
}

function isSet(value: unknown): boolean {
  return Array.isArray(value) ? value.length > 0 : Boolean(value) && value !== '0s';
}

function linkedRole(accounts: AclAccounts, link: JsonFields): string {
  const field = link.text('ID') ? 'ID' : 'Name';
  const value = link.text(field) ?? '';
  const role = accounts.roleWith(field, value);
  if (role !== undefined) return role;
  throw new ConsulError(
    500,
    `No such ACL policy with ${field === 'ID' ? 'ID' : 'name'} ${JSON.stringify(value)}`,
  );
}

function accessorInPath({ call, facts }: AclAccounts): string {
  const accessor = call.parameters['id']!;
  if (accessor === ANONYMOUS || (isUuid(accessor) && facts.user(userOfToken(accessor)) !== undefined))
    return accessor;
  throw new ConsulError(403, 'token does not exist: ACL not found');
}

async function shown(accounts: AclAccounts, accessor: string, user = userOfToken(accessor)) {
  const { fields, indexes } = await accounts.note(accessor);
  const roles = accounts.facts.user(user)?.roles ?? [];
  return {
    AccessorID: accessor,
    SecretID: HIDDEN,
    Description: fields.text('Description') ?? (accessor === ANONYMOUS ? 'Anonymous Token' : ''),
    Policies: roles.length === 0 ? undefined : roles.map(linkTo),
    Local: fields.boolean('Local') ?? false,
    CreateTime: fields.text('CreateTime'),
    ...indexes,
  };
}
