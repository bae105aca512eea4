/** Random commands of every state module, over few names, so that they meet. A new command needs a line here. */
import { latin1Encode } from '@synod/consensus';
import { EVENT_NAMES } from '@synod/coordination/files/model/bucket-events.ts';
import { EMPTY_BODY } from '@synod/coordination/files/model/file-values.ts';
import { FILE_BYTES_MAX } from '@synod/coordination/files/model/limits.ts';
import { OPEN_ACL } from '@synod/coordination/tree/znode.ts';
import { drawChange, drawPlace, SIMULATED_BUCKETS } from '../../src/files/drawn-changes.ts';
import { SeededRandom } from '../../src/random/seeded-random.ts';

const RECALLED_MAX = 6;

export class Draw extends SeededRandom {
  nowMs = 1_800_000_000_000;
  index = 0;
  epoch = 1;
  serial = 0;
  /** How often this run tears down. Some states take long to build. */
  harm = this.of(0.03, 0.1, 0.3);
  /** By the name of a field: the latest parts of results that have it, each with the fields of its command. */
  private readonly heard = new Map();

  hear(command, part): void {
    if (typeof part !== 'object' || part === null || part instanceof Uint8Array) return;
    const facts = { ...command, ...command.input, ...part };
    for (const [name, value] of Object.entries(Array.isArray(part) ? part.slice(0, RECALLED_MAX) : part)) {
      this.heard.set(name, [facts, ...(this.heard.get(name) ?? [])].slice(0, RECALLED_MAX));
      this.hear(command, value);
    }
  }

  recall(name: string, otherwise: object) {
    return { ...otherwise, ...this.pick(this.heard.get(name) ?? [{}]) };
  }

  of(...values) {
    return this.pick(values);
  }

  flag = () => this.chance(0.5);
  maybe = (value, probability = 0.3) => (this.chance(probability) ? value : undefined);
  some = (one, most = 3) => Array.from({ length: this.whole(1, most) }, one);
  /** Two spellings of a name, which some modules take for the same. */
  name = () => this.of('a', 'b', 'c', 'A');
  id = () => this.of('1', '2', '3', '4', '5').repeat(16);
  bytes = () => latin1Encode(`value ${this.serial++}`.padEnd(this.of(16, 16, 40, 700), '.'));
  span = () => ({ from: this.name(), to: this.of(undefined, undefined, 'c', '\0') });
  recent = () => Math.max(0, this.index - this.below(20));
}

const put = (d) => ({
  module: 'keyspace',
  kind: 'put',
  key: d.name(),
  value: d.bytes(),
  lease: d.maybe(d.id()) ?? '',
  previous: true,
  keepValue: d.chance(0.1),
  keepLease: d.chance(0.1),
});
const deleteRange = (d) => ({ module: 'keyspace', kind: 'deleteRange', span: d.span(), previous: true });
const pastRevision = (d) => Math.max(0, d.recall('revision', { revision: 0 }).revision - d.below(8));
const range = (d) => ({
  module: 'keyspace',
  kind: 'range',
  query: {
    ...{ minModRevision: 0, maxModRevision: 0, minCreateRevision: 0, maxCreateRevision: 0 },
    span: d.span(),
    revision: d.maybe(pastRevision(d)) ?? 0,
    limit: d.below(3),
    sort: d.maybe({ target: d.of('version', 'value', 'modRevision'), order: 'descending' }),
    keysOnly: false,
    countOnly: false,
  },
});
const transaction = (d) => ({
  module: 'keyspace',
  kind: 'transaction',
  compares: [{ span: d.span(), result: 'less', target: 'version', number: d.below(9) }],
  success: [d.of(put, deleteRange)(d), range(d)],
  failure: [range(d)],
});

const keyspace = {
  put,
  deleteRange,
  transaction,
  compact: (d) => ({ revision: pastRevision(d) }),
};

const leases = {
  grant: (d) => ({ id: d.id(), ttlSeconds: d.whole(1, 600) }),
  revoke: (d) => ({ id: d.id(), cause: d.of('asked', 'expired'), epoch: d.epoch, grantNumber: d.below(9) }),
  checkpoint: (d) => ({
    epoch: d.epoch - d.below(2),
    sequence: d.below(5),
    lastGrantNumber: d.index,
    remaining: d.some(() => ({ id: d.id(), remainingSeconds: d.below(9) })),
  }),
};

const member = (d) => ({ id: d.id(), peerUrls: [`http://peer-${d.below(9)}`] });
const members = {
  publish: (d) => ({ ...member(d), name: d.name(), clientUrls: [] }),
  add: (d) => ({ ...member(d), isLearner: d.flag(), learnersMax: 2 }),
  ...{ remove: member, update: member, replace: member, promote: member, retire: member },
};

const alarm = (d, kind) => ({ alarm: { member: '1'.repeat(16), kind, isAutomatic: d.chance(0.2) } });
const alarms = {
  raise: (d) => alarm(d, d.of('noSpace', 'corrupt')),
  clear: (d) => alarm(d, d.of('noSpace', 'corrupt')),
};

const account = (d) => ({
  user: d.of('root', 'a', 'b'),
  role: d.of('root', 'a', 'b'),
  passwordHash: d.name(),
  span: { from: d.of('a', 'b'), to: undefined },
});
const permission = (d) => ({ access: d.of('read', 'write', 'readWrite'), span: account(d).span });
const auth = {
  ...{ enable: account, disable: account, addUser: account, changePassword: account, deleteUser: account },
  ...{ grantRole: account, revokeRole: account, addRole: account, deleteRole: account },
  signIn: (d) => ({ ...account(d), authRevision: d.authRevision, token: d.name() }),
  grantPermission: (d) => ({ ...account(d), permission: permission(d) }),
  revokePermission: account,
  replacePermissions: (d) => ({ ...account(d), permissions: d.some(() => permission(d)) }),
  replaceRoles: (d) => ({ ...account(d), roles: d.some(() => account(d).role) }),
};

const sessionId = (d) => d.pick([...'6789abcd']).repeat(32);
const nodeName = (d) => (d.chance(d.harm) ? 'm' : d.of('n', 'N'));
const sessions = {
  create: (d) => ({
    id: sessionId(d),
    name: d.name(),
    node: nodeName(d),
    nodeChecks: [],
    serviceChecks: d.chance(0.8) ? [d.name()] : [],
    atEnd: d.of('unlock', 'delete'),
    lockDelayNs: d.of(0, 1e9),
    ...d.of({ ttl: '', leaseSeconds: 0 }, { ttl: '10s', leaseSeconds: 20 }),
  }),
  end: (d) => ({ id: sessionId(d) }),
};

const status = (d) => (d.chance(d.harm) ? 'critical' : d.of('passing', 'warning'));
const node = (d) => ({
  name: nodeName(d),
  id: d.maybe(sessionId(d), d.harm) ?? '',
  address: d.name(),
  member: d.of('', d.id()),
});
const service = (d) => ({
  ...{ kind: '', tags: [], address: '', socketPath: '', taggedAddresses: [], details: '' },
  ...{ passingWeight: 1, warningWeight: 1, enableTagOverride: false },
  node: nodeName(d),
  id: d.of('s', 's', 't'),
  name: d.name(),
  port: d.below(3),
});
const check = (d) => ({
  ...{ name: '', notes: '', type: '', interval: '', timeout: '', definition: '' },
  node: nodeName(d),
  id: d.name(),
  status: status(d),
  output: d.name(),
  serviceId: d.chance(d.harm) ? d.of('t', '') : 's',
  run: d.maybe({ home: d.id(), isMovable: d.flag(), ttlMs: d.of(0, 9), deregisterAfterMs: d.of(0, 9) }),
});
const setting = (d) =>
  d.of(
    { kind: d.of('setNode', 'ensureNode'), node: node(d) },
    { kind: 'setService', service: service(d) },
    { kind: 'setCheck', check: check(d), keepsStatus: d.flag() },
    { kind: 'setCheck', check: check(d) },
  );
const removal = (d) => ({
  kind: d.of('removeNode', 'releaseNode', 'removeService', 'removeService', 'removeCheck', 'keepChecks'),
  ...{ node: nodeName(d), id: d.of('s', 's', 'a'), serviceId: 's', ids: [d.name()] },
});
const catalogueStep = (d) => ({
  ...(d.chance(d.harm) ? removal(d) : setting(d)),
  index: d.maybe(d.recall('index', { index: 0 }).index, 0.1),
});
const checksAtIndex = (d) => ({
  epoch: d.epoch,
  checks: d.some(
    () => ({ node: nodeName(d), id: d.name(), index: d.recall('index', { index: 0 }).index }),
    9,
  ),
});
const catalogue = {
  change: (d) => ({ steps: d.some(() => catalogueStep(d), 2) }),
  report: (d) => ({ assignment: d.of(0, 0, 1, 2), reports: d.some(() => check(d)) }),
  assign: (d) => ({ epoch: d.epoch, silent: d.some(d.id) }),
  expire: checksAtIndex,
  reap: checksAtIndex,
  announce: (d) => ({
    event: { seed: d.id(), name: d.name(), payload: '', nodeFilter: '', serviceFilter: '', tagFilter: '' },
  }),
};

const batchOperation = (d) => ({
  kind: d.chance(2 * d.harm) ? d.of('put', 'unlock', 'delete', 'deleteAll', 'get', 'getAll') : 'lock',
  ...{
    key: d.name() + d.of('', 'a', 'b'),
    value: d.bytes(),
    flags: d.id(),
    session: sessionId(d),
    spans: [d.span()],
  },
  expectedRevision: d.maybe(pastRevision(d), 0.1),
  mayBeAbsent: true,
});
const batches = {
  run: (d) => ({
    operations: d.some(() => batchOperation(d), 2),
    catalogue: d.maybe([
      { step: catalogueStep(d), read: d.maybe({ kind: 'node', node: nodeName(d), id: '' }) },
    ]),
    knownDelays: d.of(0, d.index, d.index),
  }),
};

const path = (d) =>
  d.of(
    '/a',
    '/a',
    '/b',
    '/a/a',
    '/a/b',
    '/b/a',
    '/',
    '/zookeeper/quota/a',
    '/zookeeper/quota/a/zookeeper_limits',
    '/zookeeper/quota/a/zookeeper_stats',
  );
const znodeOperation = (d) => ({
  kind: d.of('create', 'create', 'create', 'delete', 'setData', 'setAcl'),
  path: path(d),
  data: d.of(
    null,
    d.bytes(),
    latin1Encode('count=3,bytes=-1'),
    latin1Encode('count=-1,bytes=-1=;byteHardLimit=99;countHardLimit=3'),
  ),
  acl: d.of(OPEN_ACL, OPEN_ACL, [{ permissions: 31, scheme: 'auth', id: '' }]),
  version: d.of(-1, -1, 0),
  lifetime: { kind: d.of('persistent', 'persistent', 'ephemeral', 'container', 'ttl'), ttlMs: d.whole(1, 9) },
  isSequential: d.chance(0.2),
});
const attached = (d) => {
  const { session, attachment } = d.recall('attachment', { session: d.id(), attachment: 0 });
  const identities = [{ scheme: 'digest', id: d.of('a:a', 'a:a', 'b:b') }];
  return { session, attachment, identities, timeMs: d.nowMs, enforcesQuotas: d.flag(), epoch: d.epoch };
};
const zkSession = (d) => ({ session: d.id(), password: 'p'.repeat(16), timeoutMs: d.whole(1, 9) });
const importedZnode = (d) => ({
  ...znodeOperation(d),
  ...{ czxid: d.below(9), mzxid: d.below(9), pzxid: d.below(9), ctimeMs: d.nowMs, mtimeMs: d.nowMs },
  ...{ version: d.of(0, 1, -1), aversion: d.below(2), creations: d.of(0, 0, 9, 2 ** 31 - 1) },
});
const importOrigin = (d) => ({ source: d.below(2), changesOthers: d.chance(0.3) });
const tree = {
  import: (d) => ({
    ...attached(d),
    change: {
      ...importOrigin(d),
      path: path(d),
      znode: d.maybe(importedZnode(d), 0.7),
      sourceZxid: 2 * d.index,
    },
  }),
  write: (d) => ({ ...attached(d), operation: znodeOperation(d) }),
  multi: (d) => ({ ...attached(d), operations: d.some(() => znodeOperation(d)) }),
  ...{ createSession: zkSession, attachSession: zkSession, closeSession: attached, expireSession: attached },
  announceClock: (d) => ({ epoch: d.epoch }),
  reap: (d) => ({ znodes: d.some(() => d.recall('mzxid', { path: path(d), mzxid: 0, pzxid: 0 })) }),
};

const znodeImage = (d) => ({
  ...{ number: 0, path: '', data: d.maybe(d.bytes(), 0.8), acl: znodeOperation(d).acl },
  ...{ lifetime: d.below(5), ttlMs: d.below(9), creations: d.of(0, 9, 2 ** 31), aversion: 0 },
});
const undo = {
  mark: (d) => ({ timeMs: d.maybe(d.nowMs, 0.8), historyBytesMax: d.of(0, 900, 9_000, 9_000) }),
  revertTree: (d) => ({
    timeMs: d.nowMs,
    changes: d.some(() => ({
      path: path(d),
      image: d.maybe(znodeImage(d), 0.7),
      seen: d.maybe({ zxid: 2 * d.index, aversion: d.below(2) }, 0.5),
    })),
  }),
};

const importedRecord = (d) => ({
  ...{ value: d.bytes(), flags: d.id(), takenCount: d.below(3) },
  ...{ createRevision: d.recent(), version: d.maybe(d.below(9)) },
});
const imports = {
  importKeys: (d) => ({
    ...importOrigin(d),
    revision: d.of(0, d.index, 2 * d.index),
    changes: d.some(() => ({ ...importOrigin(d), key: d.name(), record: d.maybe(importedRecord(d), 0.7) })),
  }),
  raiseCatalogue: (d) => ({ index: d.recent() }),
};

const groups = {
  found: (d) => ({ name: d.name() }),
  enter: (d) => ({ name: d.name(), host: { member: d.id(), life: d.below(9) } }),
};

const edition = (d) => ({ name: d.name(), edition: d.below(5) });
const placements = {
  move: (d) => {
    const target = d.some(d.id, 2);
    return { ...edition(d), target, awaited: d.chance(0.9) ? target : [], reason: d.name() };
  },
  confirm: (d) => ({ ...edition(d), member: d.id() }),
  release: edition,
  setCopies: (d) => ({ name: d.name(), copies: d.of(0, 3, 4, 5) }),
  drain: (d) => ({ member: d.id(), isDrained: d.flag() }),
  drop: (d) => ({ name: d.chance(d.harm) ? d.name() : 'other' }),
};

const namespaceRoot = (d) => ({
  edition: d.below(9),
  passwordHash: d.name(),
  key: d.maybe(accessKeys.addAccessKey(d).key),
});
const namespaceSettings = (d) => ({
  group: `${d.name()}${d.below(4)}`,
  port: d.below(6),
  quotaBytes: d.below(9),
  requestsPerSecondMax: d.below(9),
  root: d.maybe(namespaceRoot(d)),
  stage: d.of('filling', 'spreading', 'serving'),
});
const namespaces = {
  create: (d) => ({
    namespace: { ...namespaceSettings(d), name: d.name(), protocol: 'etcd' },
    copies: d.of(0, 3, 5),
  }),
  change: (d) => ({ ...namespaceSettings(d), copies: d.maybe(3) }),
  delete: (d) => ({ group: namespaceSettings(d).group }),
  setRoot: (d) => ({ root: namespaceRoot(d) }),
  listHost: (d) => ({ host: { id: d.id(), name: d.name(), peerUrls: [d.name()], clientUrls: [] } }),
  unlistHost: (d) => ({ id: d.id() }),
};

const accessKeys = {
  addAccessKey: (d) => ({
    key: { id: d.of('', 'SYNL') + d.name(), user: account(d).user, sealedSecret: 's', createdMs: d.nowMs },
  }),
  deleteAccessKey: (d) => ({ id: d.of('', 'SYNL') + d.name() }),
};

const authority = (d) => ({ trusted: [d.name()], sealedKey: d.name(), bridges: d.of([], [d.name()]) });

const setup = {
  replaceSetup: (d) => ({
    setup: {
      version: d.whole(1, 4),
      settings: { with: d.name() },
      clients: authority(d),
      members: authority(d),
    },
  }),
  addToken: (d) => ({
    token: {
      id: d.name(),
      secretHash: 'h',
      pin: 'p',
      role: d.of('voter', 'agent'),
      grants: [d.name()],
      expiresMs: d.nowMs,
    },
  }),
  rotateSecrets: (d) => ({
    ...setup.replaceSetup(d),
    rotation: {
      keyId: d.name(),
      stage: d.of('members', 'grace', 'done'),
      hasGrace: d.chance(0.5),
      holders: [d.id()],
      users: [d.name()],
      formerAuthorities: [d.name()],
    },
    rootKey: d.maybe(accessKeys.addAccessKey(d).key),
  }),
  raisePasswordGeneration: (d) => ({ user: account(d).user, generation: d.below(4) }),
  signOutAll: () => ({}),
  revokeToken: (d) => ({ id: d.name() }),
  expireToken: (d) => ({ id: d.name(), expiresMs: d.nowMs }),
};

const queueDirectory = {
  defineQueue: (d) => ({
    ...d.of({ id: 0, version: 0 }, { id: d.whole(1, 4), version: d.whole(1, 2) }),
    name: d.name(),
    definition: d.maybe(d.name(), 0.7),
    wallMs: d.nowMs,
  }),
};

const queue = (d) => d.of(1, 1, 2, 2, 3);
const address = (d) => ({ queue: queue(d), group: d.maybe(1) });
const receipts = (d) => {
  const taken = d.some(() => d.recall('fence', { queue: 1, number: 1, fence: 1 }));
  return {
    queue: taken[0].queue,
    demand: d.of('any', 'latest', 'held'),
    receipts: taken.map(({ queue, number, fence }) => ({
      queue,
      number,
      fence,
      hiddenMs: d.of(0, 900),
      settles: d.flag(),
    })),
  };
};
const message = (d) => ({ content: d.bytes(), strand: d.below(4), priority: d.of(0, 0, 5) });
const once = (d) => d.maybe(`${d.below(20)}`) ?? '';
const configure = (d) => {
  const id = queue(d);
  const settings = {
    version: d.index,
    isOrdered: id === 2,
    retentionMs: d.of(9e3, 9e6),
    delayMs: d.of(0, 900),
  };
  return { queue: id, settings };
};
const oneReceipt = (d) => {
  const { queue, number, fence } = d.recall('fence', { queue: 1, number: 1, fence: 1 });
  return { queue, receipt: { number, fence } };
};
const job = (d) => ({ id: d.name(), keepMs: d.of(0, 9e3), sentMs: d.nowMs });
const letters = (d, more = {}) => ({
  fromGroup: 1,
  letters: d.some((_, at) => ({
    sequence: d.index + at,
    letter: {
      ...message(d),
      queue: queue(d),
      receives: 1,
      firstReceivedMs: d.nowMs,
      ageMs: d.below(9e3),
      source: 1,
      ...more,
    },
  })),
});
const newJob = (d) => ({
  ...job(d),
  message: { ...message(d), delayMs: d.of(0, 0, 900), deduplication: once(d) },
  rules: d.maybe({ attempts: d.below(3), timeoutMs: d.of(0, 900), backoffsMs: d.of([], [900, 9e3]) }),
});
const queues = {
  configure,
  regulateRunning: (d) => ({
    ...configure(d),
    gate: { isPaused: false, limit: d.maybe({ count: 9, perMs: 1e3 }), runningMax: d.whole(1, 4) },
  }),
  sendJobs: (d) => ({
    queue: queue(d),
    invocation: once(d),
    jobs: d.some(() => ({ job: newJob(d), mode: d.of('add', 'replace', 'replace', 'duplicate') })),
  }),
  postpone: (d) => ({ ...oneReceipt(d), delayMs: d.of(0, 900, 9e6) }),
  follow: (d) => ({ queue: queue(d), roomBytes: d.of(300, 9e6) }),
  setRecurring: (d) => ({
    queue: queue(d),
    recurring: { job: newJob(d), schedule: d.name(), dueMs: d.nowMs },
  }),
  removeRecurring: (d) => ({ queue: queue(d), id: d.name() }),
  recur: (d) => ({
    runs: d.some(() => {
      const named = { queue: queue(d), id: d.name() };
      const stamp = d.maybe(d.recurring.get(named.queue, named.id)?.stamp, 0.8) ?? d.recent();
      return {
        ...named,
        stamp,
        job: { ...newJob(d), id: d.of(d.name(), '') },
        nextMs: d.maybe(d.nowMs, 0.8),
      };
    }, 12),
  }),
  regulate: (d) => ({
    ...configure(d),
    gate: { isPaused: d.chance(0.2), limit: d.maybe({ count: d.whole(1, 9), perMs: d.of(1e3, 9e3) }, 0.8) },
  }),
  sendJob: (d) => ({
    queue: queue(d),
    invocation: once(d),
    message: { ...message(d), delayMs: d.of(0, 0, 900), deduplication: '' },
    ...job(d),
  }),
  report: (d) => ({ ...oneReceipt(d), progress: `${d.below(9)}` }),
  finish: (d) => ({ ...oneReceipt(d), result: `${d.below(9)}` }),
  fail: (d) => ({
    ...oneReceipt(d),
    failure: d.maybe({ wallMs: d.nowMs, error: d.name() }, 0.8),
    backoffMs: d.of(0, 900, 9e6),
    deadLetters: d.maybe({ receivesMax: d.below(3), to: address(d) }),
  }),
  hasten: (d) => ({ queue: oneReceipt(d).queue, number: oneReceipt(d).receipt.number }),
  remove: (d) => ({
    queue: queue(d),
    numbers: [oneReceipt(d).receipt.number],
    ended: [{ id: d.name(), source: d.below(2) }],
  }),
  adoptStories: (d) => letters(d, { story: { ...job(d), moves: 1, progress: '', failures: [] } }),
  send: (d) => ({
    queue: queue(d),
    invocation: once(d),
    messages: d.some(() => ({ ...message(d), delayMs: d.of(0, 0, 900), deduplication: once(d) }), 6),
  }),
  take: (d) => ({
    ...{
      queue: queue(d),
      attempt: once(d),
      count: d.whole(1, 4),
      hiddenMs: d.of(0, 900, 9e3),
      wallMs: d.nowMs,
    },
    deadLetters: d.maybe({ receivesMax: d.whole(1, 2), to: address(d) }),
  }),
  ...{ settle: receipts, hide: receipts, giveBack: receipts },
  commit: (d) => ({ ...receipts(d), transaction: transaction(d) }),
  tick: (d) => ({
    follows: d.ticks,
    elapsedMs: d.of(100, 1e3, 1e3, 2e5),
    seen: d.of(d.below(d.index), d.stamp),
    seenAgoMs: d.below(99),
  }),
  purge: (d) => ({ queue: queue(d), invocation: once(d) }),
  drop: (d) => ({ queue: d.of(3, 4, 4, 4) }),
  move: (d) => ({
    queue: queue(d),
    moves: d.some(() => ({ number: d.recall('number', { number: 1 }).number, to: address(d) })),
  }),
  adopt: letters,
  handedOver: (d) => ({ toGroup: 1, through: d.below(5) }),
};

const topicDirectory = {
  defineTopic: (d) => ({
    name: d.name(),
    edition: d.of('1', '2'),
    replaces: d.of('', '1', '2'),
    definition: d.maybe('{}', 0.7),
  }),
};
const publication = (d) => ({
  id: d.id(),
  sequence: d.recent(),
  deduplication: once(d),
  strand: d.below(4),
  priority: d.of(0, 5),
  forms: d.some(() => ({ content: d.bytes(), numberAt: d.of(0, 16), to: d.some(() => address(d)) }), 2),
});
const topics = {
  publish: (d) => ({ invocation: once(d), stream: d.of('', 'a'), messages: d.some(() => publication(d)) }),
};

const disk = (d) => d.recall('floor', { life: 1, number: 0 });
const body = (d) => {
  if (d.flag()) return { ...EMPTY_BODY, size: 3, inline: latin1Encode('abc') };
  const size = d.of(9, 6e6);
  const blobs = [{ number: ++d.serial, size, receipts: [0, 1], expected: d.of([], [2]) }];
  const written = { ...EMPTY_BODY, size, life: disk(d).life, blobs };
  d.hear({}, { blob: { life: written.life, number: d.serial } });
  return written;
};
const written = (d) => ({ body: body(d), etag: 'e', attributes: {}, checksum: '', asMount: d.chance(0.2) });
const bucket = (d) => ({ bucket: drawPlace(d).bucket, name: d.name() });
const upload = (d) => {
  const { bucket, key, uploadId } = d.recall('uploadId', { ...drawPlace(d), uploadId: '1' });
  return { bucket, key, uploadId };
};
const lock = (d) => ({
  ...{ ...drawPlace(d), token: d.name(), user: '', owner: '', isExclusive: d.flag(), isDeep: d.flag() },
  durationMs: d.of(9e3, 9e7),
});
const heldLock = (d) => {
  const { bucket, key, token } = d.recall('expiresMs', lock(d));
  return { ...lock(d), bucket, key, token };
};
const copies = (d) => ({
  disk: d.below(3),
  blobs: d.some(() => ({ ...d.recall('blob', { blob: { life: 1, number: 1 } }).blob, plan: d.recent() })),
});
const ofNames = (kind) => (d) => {
  for (;;) {
    const change = drawChange(d, d.recent());
    if (change.kind === kind) return change.input;
  }
};
const files = {
  createBucket: (d) => d.of(...SIMULATED_BUCKETS, { bucket: 'spare' }),
  configureBucket: (d) => ({
    ...bucket(d),
    versioning: d.maybe(d.of('enabled', 'suspended')),
    quotaBytes: d.of(0, 9e6),
    trashMs: d.of(0, 9e5),
  }),
  deleteBucket: (d) => d.of(bucket(d), { bucket: 'spare' }),
  put: (d) => ({ ...drawPlace(d), ...written(d) }),
  ...Object.fromEntries(['move', 'copy', 'removeFolder', 'patch'].map((kind) => [kind, ofNames(kind)])),
  remove: (d) => {
    const { bucket, key, versionId } = d.recall('versionId', drawPlace(d));
    return { bucket, files: [{ key, versionId: d.maybe(versionId, 0.5) }] };
  },
  beginUpload: (d) => ({ ...drawPlace(d), attributes: {} }),
  putPart: (d) => ({ ...upload(d), ...written(d), number: d.of(1, 1, 2) }),
  completeUpload: (d) => ({
    ...upload(d),
    etag: 'e',
    parts: d.some((_, at) => ({ number: at + 1, etag: 'e' }), 2),
  }),
  abortUpload: upload,
  post: (d) => files.put(d),
  setEventRules: (d) => ({
    bucket: drawPlace(d).bucket,
    rules: d.flag() ? [] : [{ id: 'r', target: d.name(), names: [...EVENT_NAMES], prefix: '', suffix: '' }],
  }),
  takeEvents: (d) => ({ target: d.name(), source: d.of('one', 'one', 'two'), done: d.below(d.index) }),
  ...{ lock, refreshLock: heldLock, unlock: heldLock, createSnapshot: bucket, deleteSnapshot: bucket },
  emptyTrash: (d) => ({ ...bucket(d), untilMs: d.nowMs - d.below(9e4) }),
  purge: (d) => drawPlace(d),
  boot: (d) => {
    const member = d.of('a', 'b', 'c');
    return { member, token: member, lastLife: 0, run: d.of('1', '1', '1', '2'), voters: 3 };
  },
  raiseFloor: (d) => ({ life: disk(d).life, floor: d.below(d.serial) }),
  roster: (d) => ({ voters: d.of(1, 3), removed: [d.of('c', 'd', 'd')] }),
  ...{ planCopies: copies, haveCopies: copies, loseCopies: copies, dropCopies: copies },
  sweep: () => ({}),
};

/** Few of these make a bucket as large as numbers can count. */
const largestFiles = {
  put: (d) => {
    const blobs = [{ number: ++d.serial, size: FILE_BYTES_MAX, receipts: [0, 1], expected: [] }];
    const body = { ...EMPTY_BODY, size: FILE_BYTES_MAX, life: disk(d).life, blobs };
    return { bucket: 'plain', key: `${d.of('a', 'b')}/${d.serial}`, body, etag: 'e', attributes: {} };
  },
  copy: (d) => {
    const [from, to] = d.shuffled(['a/', 'b/']);
    return {
      isFolder: true,
      from: { bucket: 'plain', key: from },
      to: { bucket: 'plain', key: `${to}${++d.serial}/` },
    };
  },
};

const observerLife = (d) => ({ id: d.id(), life: d.below(2) });
const observers = {
  enrol: (d) => {
    const facts = { ...observerLife(d), name: d.name(), zone: '', peerUrls: [], clientUrls: [], keptMs: 1 };
    return { enrolment: { facts, seenIndex: d.recent() } };
  },
  forget: observerLife,
  begin: (d) => ({ generation: d.below(99) }),
  endAll: (d) => ({ generation: d.below(99) }),
};

const autopilot = {
  enlist: (d) => ({ id: d.id(), votersWanted: d.of(1, 3) }),
  step: (d) => ({
    action: d.of('replace', 'exchange', 'promote', 'drop'),
    spare: d.id(),
    voter: d.id(),
    voters: d
      .recall('members', { members: [] })
      .members.flatMap(({ id, isLearner }) => (isLearner ? [] : id)),
  }),
};

const versions = { raise: (d) => ({ version: d.whole(1, d.latestVersion) }) };

/** By module and kind: the fields of a command. */
export const DRAWN_COMMANDS = {
  ...{ keyspace, leases, members, alarms, auth, versions, sessions, batches, tree, catalogue },
  ...{ groups, accessKeys, queueDirectory, queues, files, imports, topicDirectory, topics, setup },
  ...{ observers, autopilot, placements, namespaces, undo },
};

/** Draws a command of a module, of this kind or any. */
const one =
  (module, kind = undefined, table = DRAWN_COMMANDS[module]) =>
  (d) => {
    const drawn = kind ?? d.pick(Object.keys(table));
    const fields = table[drawn](d);
    return { ...(module === 'files' ? { nowMs: d.nowMs, input: fields } : fields), module, kind: drawn };
  };
const mix = (words) => words.split(' ').map((word) => one(...word.split('.')));

export const drawRaise = one('versions');

/** By module: what tries it, with the modules that it acts on. A kind stands twice or more where the state must grow. */
export const MIXES = {
  keyspace: mix('keyspace keyspace.put leases'),
  leases: mix('leases leases.grant keyspace.put'),
  members: mix('members members.add members.publish'),
  alarms: mix('alarms keyspace.put'),
  auth: mix('auth auth.addUser auth.addRole auth.grantRole keyspace.put'),
  versions: mix('versions keyspace.put tree.createSession groups'),
  sessions: mix('sessions sessions.create batches batches catalogue.change leases keyspace.put'),
  batches: mix('batches batches batches sessions.create catalogue.change keyspace'),
  tree: mix('tree tree.write tree.write tree.write tree.write tree.multi tree.import'),
  catalogue: mix(
    'catalogue catalogue.change catalogue.change sessions.create sessions.create batches batches',
  ),
  imports: mix('imports imports.importKeys keyspace leases batches sessions.create catalogue.change'),
  groups: mix('groups members'),
  accessKeys: mix('accessKeys auth.addUser auth.deleteUser'),
  observers: mix('observers observers.enrol observers.enrol observers.enrol observers.forget'),
  autopilot: mix('autopilot autopilot members.add members.publish'),
  placements: mix(
    'placements placements.move placements.confirm placements.confirm placements.confirm members.add members.publish',
  ),
  namespaces: mix('namespaces namespaces namespaces.create auth accessKeys'),
  undo: mix('undo undo tree tree.write tree.write tree.multi tree.import keyspace.put'),
  setup: mix('setup setup auth'),
  queueDirectory: mix('queueDirectory'),
  queues: mix('queues queues queues.send queues.sendJob queues.sendJobs queues.take queues.take queues.tick'),
  topicDirectory: mix('topicDirectory'),
  topics: mix('topics topics queues queues.configure queues.take'),
  files: mix('files files files files files.put files.putPart files.copy files.createBucket files.boot'),
};

export const LARGEST_FILES = [...mix('files.createBucket files.boot'), one('files', undefined, largestFiles)];
