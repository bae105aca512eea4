/** The table's requests for ZooKeeper's protocol, its four-letter words and its admin server. */

import assert from 'node:assert/strict';
import { treeModule } from '@synod/coordination/tree/tree-module.ts';
import { PERMISSION } from '@synod/coordination/tree/znode.ts';
import { until } from '@synod/network/test/until.ts';
import { WORDS } from '../../src/capabilities/zookeeper/operators/four-letter-words.ts';
import type { Format } from '../../src/capabilities/zookeeper/records/jute.ts';
import { OPCODE } from '../../src/capabilities/zookeeper/records/opcodes.ts';
import { REQUESTS } from '../../src/capabilities/zookeeper/records/records.ts';
import { SUPER } from '../../src/capabilities/zookeeper/rights/authentication.ts';
import type { ZooKeeperSettings } from '../../src/capabilities/zookeeper/settings/settings.ts';
import { FrameClient, multiOf } from '../capabilities/zookeeper/frame-client.ts';
import { stateOf } from '../member/module-state.ts';
import type { Surface } from './authority-table.ts';
import { digestOf, type GuardedMember, SECRET } from './guarded-member.ts';
import type { Reply, Sender } from './secure-requests.ts';

type Call = keyof typeof OPCODE;

const ALL = 31;
/** The server closes the connection after its answer. */
const ENDING_CALLS = ['closeSession', 'check'];
const FIXED_XIDS: Partial<Record<Call, number>> = { ping: -2 };
export const aclEntry = (user: string, permissions = ALL) => ({
  scheme: 'digest',
  id: digestOf(user),
  permissions,
});
const ACL = [aclEntry('owner'), aclEntry('reader', PERMISSION.read), aclEntry(SECRET)];

export class ZnodeClient extends FrameClient {
  /** The bytes since the last request, with those of events. */
  private received = '';

  constructor(member: GuardedMember, { tls }: Sender) {
    super(tls.connect(member.port('zookeeper')).unref());
    this.socket.on('data', (bytes) => {
      this.received += bytes;
    });
  }

  static async signedIn(member: GuardedMember, sender: Sender): Promise<ZnodeClient> {
    const client = new ZnodeClient(member, sender);
    await Promise.race([client.begin({ timeOut: 3_600_000 }), client.closed()]);
    if (sender.user !== undefined)
      await client.call('auth', '', { auth: Buffer.from(`${sender.user}:${sender.password}`) });
    return client;
  }

  async call(call: Call, path: string, more: object = {}): Promise<Reply> {
    const [format, own] = requestsAt(path)[call];
    const fields = {
      path,
      data: Buffer.from(SECRET),
      acl: ACL,
      flags: 0,
      version: -1,
      watch: false,
      type: 3,
      ...own,
      ...more,
    };
    this.received = '';
    const sent = this.send(OPCODE[call], format, (call.startsWith('multi') ? [fields] : fields) as never);
    const isAnswer = (line: string): boolean =>
      line.split(' ', 2).join(' ') === `xid ${FIXED_XIDS[call] ?? sent}`;
    const answer = this.heard.until(isAnswer, this.heard.count(isAnswer) + 1);
    const status = await Promise.race([answer.then((line) => line.split(' ')[3] ?? '0'), this.closed()]);
    return { status, text: this.received };
  }

  /** A znode with a child. The user `revoked` has been on its access list. */
  async seed(path: string): Promise<string> {
    const replies = await Promise.all([
      this.call('create', path, { path, acl: [...ACL, aclEntry('revoked')] }),
      this.call('create', path, { path: `${path}/${SECRET}` }),
      this.call('setAcl', path),
    ]);
    assert.deepEqual(
      replies.map(({ status }) => status),
      ['0', '0', '0'],
    );
    return path;
  }
}

export async function zookeeperSurface(member: GuardedMember): Promise<Surface> {
  const tree = await stateOf(member.host.service, treeModule);
  const leaving = new ZnodeClient(member, member.root);
  const { sessionId, passwd } = await leaving.begin({ timeOut: 1 });
  leaving.socket.destroy();
  await until('the session expires', () => [...tree.sessions()].every(({ id }) => id !== sessionId));
  const root = await ZnodeClient.signedIn(member, member.root);
  const clients = new Map<string, ZnodeClient>();
  let path = '';
  return {
    served: () => Object.keys(OPCODE),
    state() {
      const found = tree.find(path, PERMISSION.read, [SUPER]);
      return typeof found === 'number' ? found : [found.mzxid, found.pzxid, found.aversion];
    },
    async prepare() {
      path = await root.seed(`/${member.newName()}`);
    },
    async send(call, sender) {
      if (sender.name === 'expired') {
        const client = new ZnodeClient(member, sender);
        const { timeOut } = await client.begin({ sessionId, passwd });
        const reply = await client.call(call as Call, path);
        return timeOut === 0 && reply.status === 'closed' ? { ...reply, status: 'expired' } : reply;
      }
      const who = `${sender.name} ${sender.tls.certificateName}`;
      const client = clients.get(who) ?? (await ZnodeClient.signedIn(member, sender));
      const reply = await client.call(call as Call, path);
      if (reply.status === 'closed' || ENDING_CALLS.includes(call)) clients.delete(who);
      else clients.set(who, client);
      return reply;
    },
  };
}

export async function wordSurface(member: GuardedMember): Promise<Surface> {
  const settings = member.config.capabilities['zookeeper'] as ZooKeeperSettings;
  const { allowedWords } = settings;
  const root = await ZnodeClient.signedIn(member, member.root);
  await root.call('create', '', { path: `/${SECRET}`, flags: 1 });
  await root.call('getData', `/${SECRET}`, { watch: true });
  const page = async (path: string): Promise<Reply> => {
    const response = await fetch(`http://127.0.0.1:${member.port('zookeeperAdmin')}/commands${path}`);
    return { status: String(response.status), text: await response.text() };
  };
  return {
    served: async () => [...WORDS.keys(), ...(await page('')).text.match(/\/\w+(?=">)/g)!],
    async send(call, { name, tls }) {
      if (call.startsWith('/')) return await page(call);
      Object.assign(settings, { allowedWords: name === 'none' ? allowedWords : 'all' });
      const text = String(await tls.exchange(member.port('zookeeper'), call));
      if (text === '') return { status: 'closed', text };
      return { status: text.includes('not in the whitelist') ? 'refused' : 'ok', text };
    },
  };
}

function requestsAt(path: string): Record<Call, readonly [Pick<Format<never>, 'write'>, object?]> {
  const empty = [{ write: () => {} }] as const;
  const added = { path: `${path}/new` };
  const child = `${path}/${SECRET}`;
  const watches = { relativeZxid: 0, dataWatches: [child], existWatches: [child], childWatches: [child] };
  const counters = {
    czxid: 1,
    mzxid: 1,
    pzxid: 1,
    ctimeMs: 1,
    mtimeMs: 1,
    version: 0,
    aversion: 0,
    creations: 1,
  };
  const znode = { ...counters, data: null, acl: ACL };
  return {
    create: [REQUESTS.create, added],
    create2: [REQUESTS.create, added],
    createContainer: [REQUESTS.create, { ...added, flags: 4 }],
    createTtl: [REQUESTS.createTtl, { ...added, flags: 5, ttl: 1e9 }],
    delete: [REQUESTS.version, { path: child }],
    deleteContainer: [REQUESTS.path, { path: child }],
    setData: [REQUESTS.setData],
    setAcl: [REQUESTS.setAcl],
    importZnode: [REQUESTS.importZnode, { znode, source: 1, sourceZxid: 1, changesOthers: true }],
    check: [REQUESTS.version],
    multi: [multiOf(OPCODE.setData, REQUESTS.setData)],
    multiRead: [multiOf(OPCODE.getData, REQUESTS.watch)],
    exists: [REQUESTS.watch],
    getData: [REQUESTS.watch],
    getChildren: [REQUESTS.watch],
    getChildren2: [REQUESTS.watch],
    getAcl: [REQUESTS.path],
    getAllChildrenNumber: [REQUESTS.path],
    getEphemerals: [REQUESTS.ephemerals, { prefixPath: '/' }],
    sync: [REQUESTS.sync],
    addWatch: [REQUESTS.addWatch, { mode: 1 }],
    checkWatches: [REQUESTS.watchKind],
    removeWatches: [REQUESTS.watchKind],
    setWatches: [REQUESTS.setWatches, watches],
    setWatches2: [
      REQUESTS.setWatches2,
      { ...watches, persistentWatches: [], persistentRecursiveWatches: [] },
    ],
    auth: [REQUESTS.auth, { type: 0, scheme: 'digest', auth: Buffer.from('a:b') }],
    sasl: [REQUESTS.sasl, { token: null }],
    ping: empty,
    whoAmI: empty,
    reconfig: empty,
    closeSession: empty,
  };
}
