/** /v1/acl/policy: a policy is the role of the same name. */
import { ROOT } from '@synod/coordination';
import { type ConsulAnswer, json } from '../calls/answer.ts';
import { badRequest, ConsulError } from '../calls/consul-error.ts';
import { type AclAccounts, linkTo, MANAGEMENT, MANAGEMENT_RULES } from './acl-accounts.ts';
import { permissionsOf } from './rule-spans.ts';
import { tokenOfUser } from './token-users.ts';

export async function listPolicies(accounts: AclAccounts): Promise<ConsulAnswer> {
  const policies = await Promise.all(accounts.roles.map((role) => shown(accounts, role)));
  return accounts.answer(policies.map(({ Rules: _, ...entry }) => entry));
}

export async function readPolicy(accounts: AclAccounts): Promise<ConsulAnswer> {
  return accounts.answer(await shown(accounts, roleInPath(accounts)));
}

export function createPolicy(accounts: AclAccounts): Promise<ConsulAnswer> {
  const fields = accounts.call.fields();
  if (fields.text('ID')) throw badRequest('Cannot specify the ID when creating a new policy');
  const role = fields.text('Name') ?? '';
  if (!/^[\w-]{1,128}$/.test(role))
    throw new ConsulError(500, 'Invalid Policy: the Name must have 1 to 128 letters, digits, - and _');
  if (role === ROOT || role === MANAGEMENT.Name) throw new ConsulError(500, nameTaken(role));
  return write(accounts, role, true);
}

export function updatePolicy(accounts: AclAccounts): Promise<ConsulAnswer> {
  const role = changeableRole(accounts);
  if ((accounts.call.fields().text('Name') || role) !== role)
    throw new ConsulError(500, 'Invalid Policy: the Name cannot change: create a new policy');
  return write(accounts, role, false);
}

export async function deletePolicy(accounts: AclAccounts): Promise<ConsulAnswer> {
  const role = changeableRole(accounts);
  await accounts.change({ module: 'auth', kind: 'deleteRole', role });
  await accounts.setNote(linkTo(role).ID, undefined);
  return json(true);
}

async function write(accounts: AclAccounts, role: string, isNew: boolean): Promise<ConsulAnswer> {
  const { call, facts, names } = accounts;
  const fields = call.fields();
  const note = {
    Description: fields.text('Description'),
    Rules: fields.text('Rules'),
    Datacenters: fields.texts('Datacenters'),
  };
  const rules = accounts.rulesIn(fields);
  const permissions = permissionsOf(rules, names);
  if (isNew)
    await accounts.change({ module: 'auth', kind: 'addRole', role }, { roleExists: nameTaken(role) });
  const tokens = facts
    .userNames()
    .filter((name) => tokenOfUser(name) !== undefined)
    .map((name) => facts.user(name)!.roles);
  for (const roles of new Map(tokens.map((ofToken) => [JSON.stringify(ofToken), ofToken])).values())
    if (roles.includes(role))
      await accounts.checkTogether(
        roles.filter((other) => other !== role),
        rules,
      );
  await accounts.change({ module: 'auth', kind: 'replacePermissions', role, permissions });
  await accounts.setNote(linkTo(role).ID, note);
  return json(await shown(accounts, role));
}

function nameTaken(name: string): string {
  return `Invalid Policy: A Policy with Name "${name}" already exists`;
}

function roleInPath(accounts: AclAccounts): string {
  const { id = '', name } = accounts.call.parameters;
  const role = name === undefined ? accounts.roleWith('ID', id) : accounts.roleWith('Name', name);
  if (role === undefined) throw new ConsulError(404, 'Requested policy does not exist: ACL not found');
  return role;
}

function changeableRole(accounts: AclAccounts): string {
  const role = roleInPath(accounts);
  if (role === ROOT)
    throw new ConsulError(500, `the built-in policy ${MANAGEMENT.Name} cannot be changed or deleted`);
  return role;
}

async function shown(accounts: AclAccounts, role: string) {
  const link = linkTo(role);
  const { fields, indexes } = await accounts.note(link.ID);
  return {
    ...link,
    Description: fields.text('Description') ?? '',
    Rules: role === ROOT ? MANAGEMENT_RULES : (fields.text('Rules') ?? ''),
    Datacenters: fields.texts('Datacenters') ?? null,
    Hash: null,
    ...indexes,
  };
}
