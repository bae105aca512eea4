/** When a replica tells its core that the bytes of an unfinished message stand for the leader's heartbeat (W9). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FRAME_SIGN_BYTES_MIN, FRAME_SIGN_TIMEOUTS_MAX } from '../../src/replica/limits.ts';
import type { Replica } from '../../src/replica/replica.ts';
import { epoch, type MemberId, memberId } from '../../src/vocabulary/numbers.ts';
import { PEER, ReplicaBench, SELF } from './scripted-core.ts';

const OTHER = memberId('00000000000000a3');
const FAST = 2 * FRAME_SIGN_BYTES_MIN;

interface Scene {
  readonly leader?: MemberId | undefined;
  readonly bytesATick?: number;
  readonly ticks?: number;
  readonly beforeTick?: (replica: Replica) => void;
}

/** In how many ticks the core hears of such bytes. A megabyte has arrived before the first. */
function signs(scene: Scene): number {
  const { bytesATick = FAST, ticks = 12, beforeTick } = scene;
  let arrived = 2 ** 20;
  const bench = ReplicaBench.opened({
    transport: { send() {}, queuedBytes: () => 0, arrivedBytes: () => arrived },
  });
  bench.cause({
    kind: 'role',
    role: 'follower',
    epoch: epoch(1),
    leader: 'leader' in scene ? scene.leader : PEER,
  });
  for (let tick = 0; tick < ticks; tick++) {
    arrived += bytesATick;
    beforeTick?.(bench.replica);
    bench.replica.tick();
  }
  const told = bench.core.inputs.flatMap((input) => (input.kind === 'tick' && input.patience) || []);
  assert.ok(told.every((patience) => patience.arrivingFrom === PEER && !patience.snapshotAdvances));
  return told.length;
}

const messageFrom = (member: MemberId) => (replica: Replica) =>
  replica.receive(member, 'consensus', Uint8Array.of(1));
const breakTo = (member: MemberId) => (replica: Replica) => replica.peerUnreachable(member);

test("W9 the bytes count while the leader's own messages are missing, whatever happens with other members", () => {
  assert.deepEqual(
    [undefined, messageFrom(OTHER), breakTo(OTHER)].map((beforeTick) =>
      signs({ ...(beforeTick && { beforeTick }) }),
    ),
    [10, 10, 10],
  );
  assert.equal(signs({ beforeTick: messageFrom(PEER) }), 0);
});

test('W9 slow bytes add up to a sign now and then, and a message that stands still gives none', () => {
  assert.equal(signs({ bytesATick: 0.3 * FRAME_SIGN_BYTES_MIN }), 2);
  assert.equal(signs({ bytesATick: 0 }), 0);
});

test('W9 the bytes count neither after the link broke, nor for ever, nor without another member that leads', () => {
  assert.equal(signs({ beforeTick: breakTo(PEER) }), 0);
  assert.ok(signs({ ticks: 200 }) <= FRAME_SIGN_TIMEOUTS_MAX * 10);
  assert.deepEqual([signs({ leader: undefined }), signs({ leader: SELF })], [0, 0]);
});
