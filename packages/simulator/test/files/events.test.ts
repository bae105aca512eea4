/** The events of buckets where the world of files does not go: limits, missing targets, and a state that has gone back. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type CourierPorts,
  EventCourier,
  MISSING_TARGET_MS,
} from '@synod/coordination/files/event-courier.ts';
import { EVENT_NAMES } from '@synod/coordination/files/model/bucket-events.ts';
import { FOLDER_FILES_MAX, WAITING_EVENTS_MAX, WEB_SINCE } from '@synod/coordination/files/model/limits.ts';
import { EventChecker } from '../../src/files/event-checker.ts';
import { bucket, LoneState, pair } from './lone-state.ts';

const target = 'everything';

function watched(prefix = ''): LoneState {
  const files = new LoneState(WEB_SINCE);
  files.change('setEventRules', {
    bucket,
    rules: [{ id: 'all', target, names: EVENT_NAMES, prefix, suffix: '' }],
  });
  return files;
}

function bring(
  files: LoneState,
  ports: Pick<CourierPorts, 'deliver'> & Partial<CourierPorts>,
): Promise<void> {
  return new EventCourier({
    state: {
      peek: async (kind, input) => files.ask(kind, input),
      change: async (kind, input) => files.change(kind, input),
    },
    source: 'first',
    isLeader: () => true,
    dropped: () => assert.fail('events are dropped'),
    timeOfDayMs: () => files.nowMs,
    sleep: async () => files.pass(MISSING_TARGET_MS / 2),
    ...ports,
  }).round();
}

/** Says that so many events wait, without writing them. */
function pretend({ state }: LoneState, waiting: number): void {
  state.store.tables.counters.put('events', waiting);
  state.store.tables.eventStreams.put(target, { waiting, source: '', batchEnd: 0 });
}

test('RC7 after a restore, a batch that had arrived is known again, and a new event with a used sequence arrives', async () => {
  const queue = new EventChecker();
  queue.watched.add(bucket);
  const deliver: CourierPorts['deliver'] = async (to, batch) => void queue.deliver(to, batch);
  const [lost, restored] = [watched(), watched()];
  for (const files of [lost, restored]) {
    files.put('old');
    files.change('takeEvents', { target, source: 'first', done: 0 });
  }
  lost.put('lost');
  restored.put('new');
  for (const key of ['old', 'lost', 'new']) queue.expect([{ bucket, key, etag: 'x' }]);
  await bring(lost, { deliver });
  await bring(restored, { deliver, source: 'second' });
  assert.equal(queue.missing(), undefined);
});

test('a full backlog refuses only the changes that its rules cover', () => {
  const files = watched('in/');
  files.put('in/a');
  pretend(files, WAITING_EVENTS_MAX);
  files.put('out/a');
  files.change('copy', pair('in/a', 'out/b'));
  for (const act of [
    () => files.put('in/b'),
    () => files.change('move', pair('out/', 'in/new/')),
    () => files.change('removeFolder', { bucket, key: '' }),
    () => files.change('remove', { bucket, files: [{ key: 'out/a' }, { key: 'in/a' }] }),
  ])
    assert.throws(act, { code: 'eventsWaiting' });
  files.change('setEventRules', { bucket, rules: [] });
  files.put('in/b');
});

test('events wait for a target that is down, and for a missing one only a while', async () => {
  const attemptsUntilDone = async (isMissing: boolean, waiting = 1) => {
    const files = watched();
    files.put('a');
    pretend(files, waiting);
    let [attempts, dropped] = [0, 0];
    const deliver = async () => (++attempts < 9 ? { isMissing, reason: '' } : undefined);
    await bring(files, { deliver, dropped: (_, count) => (dropped += count) });
    assert.deepEqual(files.ask('eventBacklogs', {}), []);
    return [attempts, dropped];
  };
  assert.deepEqual(await attemptsUntilDone(false, WAITING_EVENTS_MAX), [9, 0]);
  assert.deepEqual(await attemptsUntilDone(true), [4, 1]);
  assert.deepEqual(await attemptsUntilDone(true, WAITING_EVENTS_MAX / 2), [1, 1]);
});

test('a folder with too many events is not moved in one step', () => {
  const files = watched('in/');
  files.auditInterval = Number.POSITIVE_INFINITY;
  files.put('big/0/a');
  for (let round = 1; 2 ** (round - 1) <= FOLDER_FILES_MAX; round++) {
    files.change('copy', pair('big/', 'half/'));
    files.change('move', pair('half/', `big/${round}/`));
  }
  assert.throws(() => files.change('move', pair('big/', 'in/')), { code: 'tooLarge' });
  files.change('move', pair('big/', 'out/'));
});

test('a purge is an event, and a new bucket of the same name has no rules', () => {
  const files = watched();
  files.put('a');
  files.change('purge', { bucket, key: 'a' });
  files.change('deleteBucket', { bucket });
  files.change('createBucket', { bucket });
  files.put('b');
  const batch = files.change('takeEvents', { target, source: 'first', done: 0 });
  assert.deepEqual(
    batch?.events.map(({ name }) => name),
    ['ObjectCreated:Put', 'ObjectRemoved:Delete'],
  );
});
