/** What a write causes besides itself: events, copies, and memory that stays. */
import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { epoch, logIndex } from '@synod/consensus';
import { MachineDriver } from '@synod/consensus/replica/machine-driver.ts';
import {
  APPLY_LIMITS,
  type Command,
  key,
  MemoryBackend,
  NO_LEASE,
  NOTHING_MEASURED,
  SHIPPED_PACES,
} from '@synod/coordination';
import { WATCH_CATCH_UP_ROWS_A_TURN } from '@synod/coordination/limits.ts';
import { Upkeep } from '@synod/coordination/member/upkeep.ts';
import { Topics } from '@synod/coordination/topics/topics-module.ts';
import { treeModule } from '@synod/coordination/tree/tree-module.ts';
import { zkSessionId } from '@synod/coordination/tree/znode.ts';
import { WatchWorld, watch } from '../../../coordination/test/keys/watches/watch-world.ts';
import { MachineUnderTest } from '../../../coordination/test/machine/machine-under-test.ts';
import { create, set } from '../../../coordination/test/zookeeper/tree-client.ts';
import { scratchDirectory } from '../../../runtime/test/scratch-directory.ts';
import { WINDOW_WEIGHT_MAX } from '../../../server/src/base/admission/limits.ts';
import { Work } from '../../../server/src/base/admission/work.ts';
import { DiskFloor } from '../../../server/src/base/disk/disk-floor.ts';
import {
  type EventReceiver,
  tellWatchers,
} from '../../../server/src/capabilities/zookeeper/watches/watch-events.ts';
import { WATCH, WatchTable } from '../../../server/src/capabilities/zookeeper/watches/watch-table.ts';
import { guardedMachine } from '../../../server/src/engine/groups/guarded-machine.ts';
import { MemoryWatch } from '../../../server/src/member/memory-watch.ts';
import { queueMember } from '../../../server/test/capabilities/queues/queue-member.ts';
import { TestTopic } from '../../../server/test/capabilities/queues/topic-client.ts';
import type { CostRow } from '../row.ts';

const MIB = 2 ** 20;
const BURST = 200;
const PUT = {
  module: 'keyspace',
  kind: 'put',
  value: Uint8Array.of(1),
  lease: NO_LEASE,
  previous: false,
  keepValue: false,
  keepLease: false,
} as const;

export const ROWS: readonly CostRow[] = [
  {
    name: 'watches: a burst of puts',
    of: 'watchers',
    n: 200,
    run(n, meter) {
      const world = new WatchWorld();
      let events = 0;
      const stream = world.hub.openStream({
        events: (_id, _revision, { length }) => {
          events += length;
        },
        compacted() {},
        progress() {},
      });
      for (let at = 0; at < n; at++) stream.create(watch('a', { to: 'b' }));
      for (let at = 0; at < BURST; at++) world.change([`a${at}`, 'x']);
      let most = events;
      while (world.hub.hasWork) {
        const before = events;
        world.hub.catchUp(WATCH_CATCH_UP_ROWS_A_TURN);
        most = Math.max(most, events - before);
      }
      assert.equal(events, n * BURST);
      meter.note('events in a turn', most);
    },
  },
  {
    name: 'watches: an event beside a replay on its stream',
    of: 'replayed revisions',
    n: 300,
    run(n, meter) {
      const world = new WatchWorld([1], { rowsAStepMax: 10 });
      const { stream } = world;
      for (let at = 0; at < n; at++) world.change(['a', 'x']);
      const live = stream.clients.get(stream.create(watch('b'))!)!;
      stream.create(watch('a', { startRevision: 2 }));
      world.hub.catchUp(10);
      world.change(['b', 'x']);
      let turns = 0;
      for (; live.received === 0; turns++) {
        stream.drain(1);
        world.hub.catchUp(10);
      }
      meter.note('turns', turns);
    },
  },
  {
    name: 'zookeeper: a burst of writes, and a multi',
    of: 'watchers',
    n: 200,
    run(n, meter) {
      const subject = new MachineUnderTest();
      const session = zkSessionId('1'.padStart(16, '0'));
      const origin = {
        module: 'tree',
        session,
        attachment: 1,
        timeMs: 1,
        identities: [],
        enforcesQuotas: false,
      } as const;
      subject.run({ module: 'versions', kind: 'raise', version: 2 });
      subject.run({ module: 'tree', kind: 'createSession', session, password: 'p', timeoutMs: 4_000 });
      subject.run({ ...origin, kind: 'write', operation: create('/a') });
      const table = new WatchTable<EventReceiver>();
      const turns = [0];
      const sendEvent = (): void => void turns[turns.length - 1]!++;
      for (let at = 0; at < n; at++) table.add('/a', { identities: [], sendEvent }, WATCH.persistent);
      subject.machine.state(treeModule).listen((change, sent) => {
        if (change.kind === 'dataSet') sent(tellWatchers(table, change));
      });
      const operations = Array.from({ length: BURST }, () => set('/a'));
      const writes = operations.map((operation): Command => ({ ...origin, kind: 'write', operation }));
      subject.apply(subject.proposal([...writes, { ...origin, kind: 'multi', operations }], undefined), () =>
        turns.push(0),
      );
      assert.equal(
        turns.reduce((sum, events) => sum + events),
        2 * n * BURST,
      );
      meter.note('events in a turn', Math.max(...turns));
    },
  },
  {
    name: 'topics: a publish',
    of: 'subscribed queues',
    n: 4,
    async run(n, meter) {
      const { client, host } = await queueMember(meter);
      const topic = await TestTopic.created(client);
      for (let at = 0; at < n; at++) await topic.subscribe(await client.queue());
      const { apply } = Topics.prototype;
      let weight = 0;
      const applying = mock.method(
        Topics.prototype,
        'apply',
        function (this: Topics, ...given: Parameters<typeof apply>) {
          weight = host.admission.outstanding['writeWeight']!;
          return apply.apply(this, given);
        },
      );
      meter.after(() => applying.mock.restore());
      await topic.publish('x');
      meter.note('copies that a full window lets in', (n * WINDOW_WEIGHT_MAX) / weight);
    },
  },
  {
    name: 'keys: a transaction that writes a watched key and reads a value',
    of: 'watchers, and KiB of the value',
    n: 40,
    async run(n, meter) {
      const { host, synod } = await queueMember(meter);
      const stream = host.service.openWatchStream({ events() {}, compacted() {}, progress() {} });
      const span = { from: key('watched'), to: undefined };
      for (let at = 0; at < 4 * n; at++)
        stream.create({ id: undefined, span, startRevision: 0, puts: true, deletes: true, previous: false });
      await synod(`put read ${'x'.repeat(n * 1024)}`);
      const writes = mock.method(Work.prototype, 'mayWrite');
      meter.after(() => writes.mock.restore());
      await synod('txn', '\nput watched 1\nget read\n\n\n');
      const [bytes, operations] = writes.mock.calls[0]!.arguments;
      meter.note('events that a full window lets in', (4 * n * WINDOW_WEIGHT_MAX) / (operations * 1024));
      meter.note('KiB that a full window lets it read', (n * WINDOW_WEIGHT_MAX) / bytes);
    },
  },
  {
    name: 'disk: a write to each group, while a member that holds one of them is full',
    of: 'groups',
    n: 10,
    async run(n, meter) {
      const floorWith = async (freeBytes: number, tell: (message: Uint8Array) => void) => {
        const floor = new DiskFloor({
          name: `${freeBytes}`,
          directories: [scratchDirectory(meter)],
          floorBytes: 100 * MIB,
          log: { debug() {}, info() {}, warn() {}, error() {} },
          space: () => ({ totalBytes: 500 * MIB, freeBytes }),
          holds: (_member, group) => group === '0',
          tell,
        });
        await floor.measure();
        return floor;
      };
      const roomy = await floorWith(400 * MIB, () => {});
      await floorWith(80 * MIB, (message) => roomy.hear('full', message));
      const refusals = Array.from({ length: n }, (_, group) => roomy.admit(`${group}`, 1, true));
      assert.ok(refusals[0] !== undefined);
      meter.note('refused writes', refusals.filter((refusal) => refusal !== undefined).length);
    },
  },
  {
    name: 'memory: a replay beside a slow store',
    of: 'entries',
    n: 500,
    run(n, meter) {
      const [turn, disk]: [(() => void)[], (() => void)[]] = [[], []];
      const clock = { nowMs: () => 0, defer: (job: () => void) => void turn.push(job) };
      const subject = new MachineUnderTest(new MemoryBackend((job) => disk.push(job)), {
        ...APPLY_LIMITS,
        keysATurn: 10,
      });
      const { machine, backend } = subject;
      const paces = { ...SHIPPED_PACES, commitRows: 20, commitsBehindMax: 4 };
      new Upkeep({ machine, backend, clock, paces, failed: assert.fail, measurements: NOTHING_MEASURED });
      const ports = { machine: guardedMachine(machine, (work) => work()), clock, applied() {} };
      const driver = new MachineDriver(ports as never, { awaitsState: false, appliedIndex: logIndex(0) });
      driver.apply(
        Array.from({ length: n }, (_, at) => ({
          index: logIndex(at + 1),
          epoch: epoch(1),
          kind: 'command',
          payload: subject.proposal([{ ...PUT, key: key(`key/${at}`) }], undefined),
        })),
      );
      let most = 0;
      while (turn.length + disk.length > 0) {
        most = Math.max(most, backend.pendingRows);
        (turn.shift() ?? disk.shift())!();
      }
      assert.equal(machine.appliedIndex, n);
      meter.note('unwritten rows', most);
    },
  },
  {
    name: 'memory: a writer fills 512 MiB',
    of: 'MiB a second',
    n: 20,
    async run(n, meter) {
      let bytes = 100 * MIB;
      const memory = new MemoryWatch({
        limitBytes: 512 * MIB,
        measure: async () => [{ privateBytes: bytes, liveBytes: bytes, heapShare: 0 }],
        heldBytes: () => 0,
        collectGarbage: async () => {},
        log: { info() {}, warn() {} },
      });
      for (let nowMs = 0; !memory.isFull; nowMs += 100) {
        bytes += (n * MIB) / 10;
        await memory.tick(nowMs);
      }
      meter.note('MiB at the alarm', bytes / MIB);
    },
  },
];
