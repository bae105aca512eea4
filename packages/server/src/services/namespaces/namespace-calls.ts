/** The actions behind `synod namespace`. They reject with OwnCallError. */

import { randomBytes } from 'node:crypto';
import { PLACEMENT_VERSION } from '@synod/coordination';
import { ROOT } from '@synod/coordination/auth/auth-commands.ts';
import {
  GROUP_NUMBER_MAX,
  GROUPS_A_MEMBER_MAX,
  groupOfNamespace,
  type Namespace,
  type NamespaceCommand,
  type NamespaceRoot,
  type NamespacesChanged,
  namespacesModule,
} from '@synod/coordination/namespaces/namespaces-module.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import type { BasicHost } from '../../host/host.ts';
import { answered, fieldIn, type OwnCall, OwnCallError, textIn } from '../../host/own-calls.ts';
import { submit } from '../../host/service-calls.ts';
import { currentPassphrases, sealSecret } from '../access-keys/secret-seal.ts';
import { PIECE_WAIT_MS } from './limits.ts';
import { countIn, invalid, nameIn, passwordIn, protocolIn, settingsIn } from './namespace-input.ts';
import { askMembers, listNamespaces } from './namespace-list.ts';
import type { NamespaceParts } from './namespace-parts.ts';
import type { PortPlace } from './namespace-port.ts';
import { ABOUT_KEPT, ABOUT_NEW, type FoundingQuestion } from './namespace-questions.ts';

/** The output of `create`, `restore` and `set`. */
export interface NamespaceChanged {
  readonly group: string;
  /** Of root, if the member has drawn it. It is not shown again. */
  readonly password?: string | undefined;
  /** Of `restore`: the id of the member that takes the pieces. */
  readonly member?: string;
}

export function namespaceActions(around: NamespaceParts) {
  return {
    list: async (_: object) => ({ namespaces: await listNamespaces(around) }),
    create: (_: object, call: OwnCall) => create(around, call, 'serving'),
    restore: (_: object, call: OwnCall) => create(around, call, 'filling'),
    fill: (_: object, call: OwnCall) => fill(around, call),
    set: (_: object, call: OwnCall) => set(around, call),
    async compact(_: object, call: OwnCall): Promise<NamespaceChanged> {
      const { group } = namespaceOf(around, call);
      const answers = await askMembers(around, ABOUT_KEPT, { kind: 'compact', group });
      if (answers.some(({ answer }) => answer?.length)) return { group };
      throw new OwnCallError(
        STATUS.unavailable,
        'no host of the namespace could compact it: see `synod health`',
      );
    },
    async delete(_: object, call: OwnCall): Promise<NamespaceChanged> {
      const { group } = namespaceOf(around, call);
      await change(around.host, { module: 'namespaces', kind: 'delete', group }, call);
      return { group };
    },
  };
}

const REFUSALS: Readonly<Record<Exclude<NamespacesChanged['outcome'], 'done'>, string>> = {
  unknown: 'there is no such namespace: see `synod namespace list`',
  nameTaken: 'a namespace has this name already: see `synod namespace list`',
  portTaken: 'another namespace has this port: see `synod namespace list`',
  membersFull: `members would have more than ${GROUPS_A_MEMBER_MAX} groups each. Add a member, or delete a namespace`,
  numbersUsedUp: `this cluster has founded ${GROUP_NUMBER_MAX} groups, and can found no more. A cluster that is restored from a backup counts anew`,
};

async function create(
  around: NamespaceParts,
  call: OwnCall,
  stage: Namespace['stage'],
): Promise<NamespaceChanged> {
  const { host, cluster } = around;
  const name = nameIn(call);
  const protocol = protocolIn(call, around.protocols);
  const { port, copies = 0, quotaBytes = 0, requestsPerSecondMax = 0 } = settingsIn(call);
  if (port === undefined) throw invalid('a namespace needs a port: give --port');
  if (stage === 'filling' && host.config.isWitness)
    throw invalid('a witness restores nothing: ask another member');
  if (cluster.state(namespacesModule).named(name) !== undefined) throw refused('nameTaken');
  // A restored namespace has its users, and the edition tells whether root is among them.
  const edition = stage === 'filling' ? (countIn(call, 'rootEdition', 'an edition is a count') ?? 0) : 0;
  const isOpen = fieldIn(call, 'isOpen') === true;
  if (isOpen && passwordIn(call) !== undefined) throw invalid('give either a password or --no-auth');
  const needsRoot = host.service.authEnabled && !isOpen && edition === 0;
  const { root, password } = await rootOf(around, call, { protocol, edition, needsRoot });
  await tryPort(around, { protocol, port });
  const group = groupOfNamespace(name, randomBytes(4).toString('hex'));
  const namespace = { name, group, protocol, port, quotaBytes, requestsPerSecondMax, root, stage };
  await change(host, { module: 'namespaces', kind: 'create', namespace, copies }, call);
  return { group, password, ...(stage === 'filling' && { member: host.service.memberId }) };
}

async function set(around: NamespaceParts, call: OwnCall): Promise<NamespaceChanged> {
  const { group, protocol, port } = namespaceOf(around, call);
  const settings = settingsIn(call);
  const needsRoot = fieldIn(call, 'root') === true;
  const { root, password } = await rootOf(around, call, { protocol, edition: 0, needsRoot });
  if (settings.port !== undefined && settings.port !== port)
    await tryPort(around, { protocol, port: settings.port });
  await change(around.host, { module: 'namespaces', kind: 'change', group, ...settings, root }, call);
  return { group, password };
}

/** The client may have gone on to another member since the restore began. */
async function fill({ host }: NamespaceParts, call: OwnCall): Promise<object> {
  const bump = countIn(call, 'bump', 'a revision is bumped by a count') ?? 0;
  const question: FoundingQuestion = {
    kind: 'fill',
    group: textIn(call, 'group'),
    offset: countIn(call, 'offset', 'an offset is a count') ?? 0,
    base64: textIn(call, 'base64'),
    change: { bump, marksCompacted: fieldIn(call, 'marksCompacted') === true },
  };
  await host.members
    .ask(textIn(call, 'member'), { ...ABOUT_NEW, timeoutMs: PIECE_WAIT_MS }, question)
    .catch(({ message }: Error) => {
      throw new OwnCallError(STATUS.failedPrecondition, `the backup was not taken in: ${message}`);
    });
  return {};
}

function namespaceOf({ cluster }: NamespaceParts, call: OwnCall): Namespace {
  const namespace = cluster.state(namespacesModule).named(textIn(call, 'name'));
  // A caller that names the group means no later namespace with the same name.
  if (namespace === undefined || (fieldIn(call, 'group') ?? namespace.group) !== namespace.group)
    throw new OwnCallError(STATUS.notFound, REFUSALS.unknown);
  return namespace;
}

/** With the given password, or with a new one if root is needed. */
async function rootOf(
  { host: { config, passwords }, protocols }: NamespaceParts,
  call: OwnCall,
  {
    protocol,
    edition,
    needsRoot,
  }: { readonly protocol: string; readonly edition: number; readonly needsRoot: boolean },
): Promise<{ readonly root: NamespaceRoot | undefined; readonly password?: string | undefined }> {
  const given = passwordIn(call);
  const isNew = given !== undefined || needsRoot;
  if (!isNew && edition === 0) return { root: undefined };
  const password = given ?? randomBytes(20).toString('hex');
  const passwordHash = await new Promise<string | undefined>((done) => passwords.hash(password, done));
  if (passwordHash === undefined)
    throw new OwnCallError(STATUS.resourceExhausted, 'too many passwords wait to be hashed: try again');
  // The restored state has taken this edition already. If that state is ever lost, the namespace is closed instead of open.
  if (!isNew) return { root: { edition, passwordHash, key: undefined } };
  const key = protocols.get(protocol)?.checksSecrets
    ? keyOf(password, currentPassphrases(config.accessKeyPassphrases))
    : undefined;
  return {
    root: { edition: edition + 1, passwordHash, key },
    password: given === undefined ? password : undefined,
  };
}

function keyOf(password: string, [passphrase]: readonly string[]): NamespaceRoot['key'] {
  if (passphrase === undefined)
    throw new OwnCallError(
      STATUS.failedPrecondition,
      'logins of this protocol need an encrypted password: write `openssl rand -hex 32` to a file, and give it to all members with --access-key-file',
    );
  const owner = { id: randomBytes(10).toString('hex').toUpperCase(), user: ROOT };
  return { ...owner, sealedSecret: sealSecret(passphrase, owner, password), createdMs: Date.now() };
}

async function tryPort(around: NamespaceParts, place: PortPlace): Promise<void> {
  const { port } = place;
  if (
    around.cluster
      .state(namespacesModule)
      .list()
      .some((other) => other.port === port)
  )
    throw refused('portTaken');
  const answers = await askMembers(around, ABOUT_NEW, { kind: 'holdPort', ...place });
  await askMembers(around, ABOUT_NEW, { kind: 'releasePort', port });
  const problems = answers.flatMap(({ name, answer }) => (answer ? `${name} ${answer}` : []));
  if (problems.length > 0)
    throw new OwnCallError(
      STATUS.failedPrecondition,
      `${problems.join('; ')}. Choose another port. Members on one machine need --namespace-port-offset, except in \`synod dev\``,
    );
}

async function change(host: BasicHost, command: NamespaceCommand, { caller }: OwnCall): Promise<void> {
  const result = await submit(host.service, namespacesModule, command, caller);
  if (result.kind !== 'namespacesChanged' && host.clusterVersion() < PLACEMENT_VERSION)
    throw new OwnCallError(
      STATUS.failedPrecondition,
      'namespaces work when every member has run this release. Start or upgrade the others',
    );
  const { outcome } = answered(result);
  if (outcome !== 'done') throw refused(outcome);
}

function refused(outcome: keyof typeof REFUSALS): OwnCallError {
  return new OwnCallError(STATUS.failedPrecondition, REFUSALS[outcome]);
}
