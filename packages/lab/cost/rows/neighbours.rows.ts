/** One client's ordinary work neither fails nor delays that of another. Time is simulated where it matters. */
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { type AddressInfo, connect, Socket } from 'node:net';
import { mock } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { TLSSocket } from 'node:tls';
import {
  type CatalogueCommand,
  type Command,
  key,
  leaseId,
  MemoryBackend,
  putCommand,
} from '@synod/coordination';
import { superviseChecks } from '@synod/coordination/catalogue/check-supervision.ts';
import { LEASE_EXPIRIES_A_BATCH } from '@synod/coordination/limits.ts';
import { SessionClock } from '@synod/coordination/tree/session-clock.ts';
import { zkSessionId } from '@synod/coordination/tree/znode.ts';
import { CertificateFolder, TestAuthority } from '@synod/network/test/tls/test-authority.ts';
import { createSecureServer } from '@synod/network/tls/secure-server.ts';
import { setCheck, setNode } from '../../../coordination/test/consul/catalogue/catalogue-facts.ts';
import { CatalogueUnderTest } from '../../../coordination/test/consul/catalogue/catalogue-under-test.ts';
import { MachineUnderTest, MEMBER } from '../../../coordination/test/machine/machine-under-test.ts';
import { LeaseWorld } from '../../../coordination/test/service/lease-world.ts';
import { create } from '../../../coordination/test/zookeeper/tree-client.ts';
import { enableUsers } from '../../../server/test/member/auth-client.ts';
import type { CostRow, Meter } from '../row.ts';
import { numbers, REPEATS, servedMember } from './served-member.ts';

const TICK_MS = 100;
/** The simulated log answers so often in a tick. */
const ROUNDS_A_TICK = 4;
const VALUE = new Uint8Array(1);

const hex = (at: number): string => (at + 1).toString(16).padStart(16, '0');

/** Counts the most rows that one turn writes, from the command to the next commit. */
function countLongestTurn(meter: Meter, subject: MachineUnderTest, command: Command): void {
  subject.machine.persist(() => {});
  let [rows, most] = [0, 0];
  for (const name of ['put', 'remove'] as const)
    subject.backend[name] = (table, row, value?: Uint8Array) => {
      most = Math.max(most, ++rows);
      MemoryBackend.prototype[name].call(subject.backend, table, row, value!);
    };
  const nextTurn = (): void => {
    rows = 0;
  };
  assert.notEqual(subject.runInTurns(command, nextTurn)[0]!.kind, 'failure');
  nextTurn();
  subject.machine.persist(() => {});
  meter.note('rows in the longest turn', most);
}

export const ROWS: readonly CostRow[] = [
  {
    name: 'neighbours: a write behind new users',
    of: 'new users',
    n: 2,
    async run(n, meter) {
      const { member, service, submit } = await servedMember(meter);
      await enableUsers(member);
      let failed = 0;
      for (const round of numbers(REPEATS)) {
        const caller = { kind: 'user', name: 'root', authRevision: service.authRevision } as const;
        for (const at of numbers(n))
          void submit({ module: 'auth', kind: 'addUser', user: `${round} ${at}`, passwordHash: undefined });
        if ((await submit(putCommand(key('a'), VALUE), caller)).kind !== 'put') failed++;
      }
      meter.note('failed writes', failed);
    },
  },
  {
    name: 'neighbours: a TLS port after its handshakes have timed out',
    of: 'handshakes',
    n: 5,
    async run(n, meter) {
      const timers = mock.method(
        TLSSocket.prototype,
        'setTimeout',
        function (this: TLSSocket, _: number, late: () => void) {
          return Socket.prototype.setTimeout.call(this, 1, late);
        },
      );
      meter.after(() => timers.mock.restore());
      const own = new CertificateFolder(meter).issued('server', new TestAuthority().issue());
      const refusals = new EventEmitter();
      const { server, abandonHandshakes } = createSecureServer({
        config: {
          own,
          requiresCertificate: false,
          commonNameIsUser: false,
          checksAddress: false,
          versionMin: 'TLSv1.2',
        },
        protocols: [],
        onSocket() {},
        onRefused: () => void refusals.emit('refusal'),
      });
      meter.after(() => [abandonHandshakes(), server.close()]);
      await once(server.listen(0, '127.0.0.1'), 'listening');
      let open = 0;
      for (let left = n; left > 0; left--) {
        connect((server.address() as AddressInfo).port, '127.0.0.1')
          .on('error', () => {})
          .resume()
          .write('ruok');
        const [[socket]] = await Promise.all([once(server, 'connection'), once(refusals, 'refusal')]);
        await setImmediate();
        await setImmediate();
        if (!socket.destroyed) open++;
      }
      meter.note('sockets left open', open);
    },
  },
  {
    name: 'neighbours: the end of a lease of 2 s',
    of: 'leases that are due before it',
    n: 4_000,
    grows: ['ticks until all have ended'],
    run(n, meter) {
      const world = new LeaseWorld();
      world.leadAnnounced(world.a, 1);
      for (const at of numbers(n)) world.grant(60, leaseId(hex(at)));
      world.nowMs = 58_001;
      const short = world.grant(2, leaseId(hex(n)));
      world.nowMs = 60_000;
      let [ticks, shortTicks] = [0, 0];
      for (; !world.machine.leaseIds()[Symbol.iterator]().next().done; ticks++) {
        if (world.machine.lease(short) !== undefined) shortTicks++;
        world.nowMs += TICK_MS;
        world.tick();
        for (let left = ROUNDS_A_TICK; left > 0; left--) world.commitAll(world.a);
      }
      meter.note('ticks', shortTicks);
      meter.note('ticks until all have ended', ticks);
    },
  },
  {
    name: 'neighbours: the end of a ZooKeeper session of 2 s',
    of: 'sessions that are due before it',
    n: 4_000,
    run(n, meter) {
      const session = (at: number, timeoutMs: number) => ({
        id: zkSessionId(hex(at)),
        password: '',
        attachment: 1,
        timeoutMs,
      });
      const clock = new SessionClock();
      clock.promote(
        1,
        0,
        numbers(n).map((at) => session(at, 40_000)),
        0,
      );
      clock.attached(session(n, 2_000), 38_001);
      let batches = 1;
      while (!clock.dueExpiries(40_100, LEASE_EXPIRIES_A_BATCH).some((one) => one.session === hex(n)))
        batches++;
      meter.note('batches', batches);
    },
  },
  {
    name: 'neighbours: the end of a Consul check of 2 s',
    of: 'checks that are due before it',
    n: 2_000,
    async run(n, meter) {
      const subject = new CatalogueUnderTest();
      const check = (id: string, ttlMs: number) =>
        setCheck('n1', id, { run: { home: MEMBER, isMovable: true, ttlMs, deregisterAfterMs: 0 } });
      subject.change(setNode('n1'), ...numbers(n).map((at) => check(`one of a crowd ${at}`, 10_000)));
      const pending: (() => void)[] = [];
      let nowMs = 0;
      const work = superviseChecks(subject.catalogue, {
        epoch: 1,
        nowMs: () => nowMs,
        reaches: () => true,
        submit: (command, done) => void pending.push(() => done(subject.run(command as CatalogueCommand))),
      });
      const tick = (count = 1): void => {
        for (let left = count; left > 0; left--) {
          nowMs += TICK_MS;
          work.tick();
          for (const apply of pending.splice(0)) apply();
        }
      };
      tick(10);
      await meter.steps(() => tick(77), 77);
      subject.change(check('short', 2_000));
      tick(19);
      let ticks = 0;
      for (; subject.catalogue.statusOf('n1', 'short') === 'passing'; ticks++) tick();
      meter.note('ticks', ticks);
    },
  },
  {
    name: 'neighbours: the end of a ZooKeeper session',
    of: 'ephemerals, each with its own parent',
    n: 1_000,
    run(n, meter) {
      const subject = new MachineUnderTest();
      const own = { module: 'tree', session: zkSessionId(hex(0)), attachment: 1 } as const;
      subject.run({ module: 'versions', kind: 'raise', version: 2 });
      subject.run({ ...own, kind: 'createSession', password: 'p', timeoutMs: 4_000 });
      const operations = numbers(n).flatMap((at) => [
        create(`/${at}`),
        create(`/${at}/e`, { lifetime: { kind: 'ephemeral' } }),
      ]);
      subject.run({ ...own, kind: 'multi', timeMs: 0, identities: [], enforcesQuotas: false, operations });
      countLongestTurn(meter, subject, { ...own, kind: 'closeSession' });
    },
  },
  {
    name: 'neighbours: the end of a lease',
    of: 'its keys',
    n: 1_000,
    run(n, meter) {
      const subject = new MachineUnderTest();
      const id = leaseId(hex(0));
      subject.run({ module: 'leases', kind: 'grant', id, ttlSeconds: 60 });
      subject.run(...numbers(n).map((at) => ({ ...putCommand(key(`${at}`), VALUE), lease: id })));
      countLongestTurn(meter, subject, { module: 'leases', kind: 'revoke', id, cause: 'asked' });
    },
  },
];
