/** The doors under their thread's budget of memory, with a made-up store and a clock that only the test moves. */
import assert from 'node:assert/strict';
import { connect, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { Tasks } from '@synod/coordination/waiting/tasks.ts';
import { until } from '@synod/network/test/until.ts';
import { SYSTEM_CLOCK } from '@synod/network/timers/timer-clock.ts';
import { NODE_RUNTIME } from '@synod/runtime/time/runtime.ts';
import { Admission } from '../../../src/base/admission/admission.ts';
import {
  BUILDS_A_LANE_MAX,
  STALL_MS_MAX,
  UNDER_WAY_SHARE,
  WAIT_MS_MAX,
} from '../../../src/base/admission/limits.ts';
import { openDoors } from '../../../src/capabilities/files/doors/open-doors.ts';
import { DoorClient } from './door-client.ts';
import { SETTINGS, untilOutcome } from './served-doors.ts';

const MIB = 2 ** 20;
const BLOCK = Buffer.alloc(MIB);
const BUDGET_BYTES = 8 * MIB;

async function doors(context: TestContext) {
  const clock = { ...SYSTEM_CLOCK, atMs: 0, nowMs: (): number => clock.atMs };
  const admission = new Admission(BUDGET_BYTES / UNDER_WAY_SHARE, clock);
  const listed = Promise.withResolvers<object>();
  const begun = { reads: 0, lists: 0 };
  const bucket = { attributes: {}, versioning: 'off' };
  const files = {
    async ask(kind: string, { key }: { key: string }) {
      if (kind === 'list' && ++begun.lists) return await listed.promise;
      const size = key === 'endless' ? 2 ** 40 : MIB;
      return {
        ...bucket,
        bucket,
        file: { size, etag: 'e', modifiedMs: 0, attributes: {}, parts: [], versionId: 'null' },
      };
    },
    async *read({ size }: { size: number }) {
      begun.reads++;
      for (let sent = 0; sent < size; sent += MIB) yield BLOCK;
    },
    async write(source: AsyncIterable<Uint8Array>) {
      for await (const _ of source);
    },
  };
  const member = { account: async () => ({ kind: 'open' }), counted() {} };
  const tasks = new Tasks(NODE_RUNTIME, console);
  const open = openDoors({ files, member, admission, log: console, tasks } as never, {
    ...SETTINGS,
    account: '',
    tls: undefined,
    isAudited: false,
    connections: { connectionsMax: undefined, connectionsPerAddressMax: Number.POSITIVE_INFINITY },
    memoryBytes: 0,
    passphrases: [],
  });
  const [port = 0] = await open.listen('s3');
  const sockets: Socket[] = [];
  context.after(() => {
    for (const socket of sockets) socket.destroy();
    return open.shutDown();
  });
  /** Sends the head of a request, and then neither sends nor reads. */
  const stall = (line: string, count: number, header = ''): void => {
    for (let at = 0; at < count; at++) {
      const socket = connect(port, '127.0.0.1').on('error', () => {});
      socket.write(`${line} HTTP/1.1\r\nhost: localhost\r\n${header}\r\n`);
      sockets.push(socket);
    }
  };
  const untilWaiting = (count: number) => until(() => admission.figures.waiting.memory === count);
  return { s3: new DoorClient(port), clock, admission, begun, listed, stall, untilWaiting };
}

test('downloads beyond a share wait, take no room meanwhile, and then get SlowDown', async (context) => {
  const { s3, clock, admission, begun, stall, untilWaiting } = await doors(context);
  // Half of the budget, and one request beyond it.
  stall('GET /team/endless', 20);
  await untilWaiting(15);
  assert.deepEqual([begun.reads, admission.figures.heldBytes], [5, 5 * MIB]);
  assert.equal(admission.begin({ name: 'test' }, 'another address').hold(MIB), true);
  const late = s3.send('GET /team/block');
  await untilWaiting(16);
  clock.atMs += WAIT_MS_MAX;
  assert.equal((await late).outcome, '503 SlowDown');
});

for (const [line, count, header] of [
  ['GET /team/endless', 5, ''],
  ['PUT /team/endless', 3, `content-length: ${8 * MIB}\r\n`],
] as const)
  test(`a stalled ${line} gives its memory to a request that waits`, async (context) => {
    const { s3, clock, admission, stall } = await doors(context);
    stall(line, count, header);
    await until(() => admission.figures.heldBytes > BUDGET_BYTES / 2);
    const passing = setInterval(() => (clock.atMs += STALL_MS_MAX / 4), 100);
    context.after(() => clearInterval(passing));
    await untilOutcome(s3, 'GET /team/block', '200');
    assert.ok(admission.figures.refusals.stalled > 0);
  });

test('only a few listings of one client are at the store at a time', async (context) => {
  const { s3, begun, listed, untilWaiting } = await doors(context);
  const lists = Array.from({ length: BUILDS_A_LANE_MAX + 3 }, () => s3.ok('GET /team?list-type=2'));
  await untilWaiting(3);
  assert.equal(begun.lists, BUILDS_A_LANE_MAX);
  listed.resolve({ entries: [], isTruncated: false });
  await Promise.all(lists);
});
