/** W7: where a new blob goes in a cluster with zones, and how its copies get back into two. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { BlobSpreader } from '@synod/coordination/files/blobs/blob-spreader.ts';
import { nextCopySteps } from '@synod/coordination/files/blobs/copy-plans.ts';
import { type DiskView, DiskWatch, type StoreView } from '@synod/coordination/files/blobs/disk-watch.ts';
import type { KeeperLife } from '@synod/coordination/files/blobs/keeper-life.ts';
import type { BlobRequest, KeeperPorts } from '@synod/coordination/files/blobs/keeper-ports.ts';
import { blobsInOneZone } from '@synod/coordination/files/blobs/store-health.ts';
import { FileRefusal } from '@synod/coordination/files/model/file-refusal.ts';
import { BLOB_TUNING } from '@synod/coordination/files/model/limits.ts';

/** `back`: it was down at the last probe. `dies`: it goes down when it gets the blob. */
const STATES = ['up', 'back', 'down', 'dies', 'full'] as const;
type State = (typeof STATES)[number];
const ZONES = ['east', 'east', 'east', 'west', 'west'];

/** Writes at disk 0. The disks of its own zone have more room, and answer first. Resolves to the receipts or the refusal. */
async function write(given: readonly State[], hearsZones: boolean): Promise<number[] | string> {
  const states = [...given];
  let isWriting = false;
  const disks = ZONES.map((_, number) => ({ number, member: `${number}`, status: 'in' }));
  const ports = {
    zone: ZONES[0],
    tuning: BLOB_TUNING,
    nowMs: () => 0,
    sleep: () => new Promise(() => {}),
    state: { peek: async () => ({ disks, placements: [], copiesWanted: 3, receiptsNeeded: 2 }) },
    async call(member: string, { kind }: BlobRequest) {
      const disk = Number(member);
      if (ZONES[disk] !== ZONES[0]) await nextTurn();
      if (kind === 'store' && states[disk] === 'dies') states[disk] = 'down';
      if (states[disk] === 'down' || (states[disk] === 'back' && !isWriting))
        throw new FileRefusal('unavailable');
      if (kind === 'store' && states[disk] === 'full') throw new FileRefusal('noSpace');
      return { disk, freeBytes: 100 - disk, zone: hearsZones ? ZONES[disk] : undefined };
    },
  } as unknown as KeeperPorts;
  const watch = new DiskWatch(ports);
  await watch.probeAll();
  isWriting = true;
  const spreader = new BlobSpreader({ ports, watch } as KeeperLife);
  return spreader.spread({ life: 1, number: 0, size: 1 }, new Uint8Array()).then(
    ({ receipts }) => [...receipts],
    ({ code }: FileRefusal) => code,
  );
}

/** Tries all states of the other four disks, and returns those in which the write breaks a rule. */
async function offences({ hearsZones }: { hearsZones: boolean }): Promise<string[]> {
  const found: string[] = [];
  for (let choice = 0; choice < STATES.length ** 4; choice++) {
    const states = [
      'up' as const,
      ...[...choice.toString(5).padStart(4, '0')].map((at) => STATES[Number(at)]!),
    ];
    const outcome = await write(states, hearsZones);
    const count = (some: State[], ...wanted: State[]) => some.filter((one) => wanted.includes(one)).length;
    const west = states.slice(3);
    const isWestUp = count(west, 'up', 'back', 'full') > 0;
    const mustSucceed = count(west, 'up') > 0 || (!isWestUp && count(states, 'up') >= 2);
    const isRight =
      typeof outcome === 'string'
        ? !mustSucceed
        : outcome.length >= 2 && (!isWestUp || new Set(outcome.map((disk) => ZONES[disk])).size === 2);
    if (!isRight) found.push(`${states}: ${outcome}`);
  }
  return found;
}

test('W7: the receipts come from two zones while two are up, and from one otherwise', async () => {
  assert.deepEqual(await offences({ hearsZones: true }), []);
});

test('W7: the check finds the planted bug that answers lose their zones', async () => {
  assert.ok((await offences({ hearsZones: false })).includes('up,up,up,up,up: 0,1,2'));
});

test('a member without a zone that has just started sends three copies, to the disks with the most room', async () => {
  const disks = [0, 1, 2, 3].map((number) => ({ number, member: `${number}`, status: 'in' }));
  const stored: string[] = [];
  const ports = {
    tuning: BLOB_TUNING,
    nowMs: () => 0,
    sleep: () => new Promise(() => {}),
    state: { peek: async () => ({ disks, placements: [], copiesWanted: 3, receiptsNeeded: 2 }) },
    async call(member: string, { kind }: BlobRequest) {
      if (kind === 'store') stored.push(member);
      return { disk: Number(member), freeBytes: Number(member) };
    },
  } as unknown as KeeperPorts;
  const spreader = new BlobSpreader({ ports, watch: new DiskWatch(ports) } as KeeperLife);
  await spreader.spread({ life: 1, number: 0, size: 1 }, new Uint8Array());
  assert.deepEqual(stored, ['3', '2', '1']);
});

/** The western disks are the fullest. */
function view(have: number[], changes: Record<number, Partial<DiskView>> = {}): StoreView {
  const disks = ZONES.map(
    (zone, number): DiskView => ({
      ...{
        number,
        member: `m${number}`,
        zone,
        status: 'in',
        life: 1,
        floor: 0,
        isReachable: true,
        isAway: false,
      },
      ...{ freeBytes: 10_000, heldBytes: 100 + number, heldBlobs: 100, ...changes[number] },
    }),
  );
  return {
    disks,
    placements: [{ have, join: [], blobs: 100, bytes: 100 }],
    voters: 5,
    receiptsNeeded: 2,
    copiesWanted: 3,
  };
}

const steps = (given: StoreView) => nextCopySteps(given, 10).map(({ kind, disk }) => `${kind} ${disk}`);

test('W7: blobs in one zone are counted, get a copy in the other, and then lose one at home', () => {
  assert.equal(blobsInOneZone(view([0, 1, 2])), 100);
  assert.equal(blobsInOneZone(view([0, 1, 3])), 0);
  assert.deepEqual(steps(view([0, 1])), ['planCopies 3']);
  assert.deepEqual(steps(view([0, 1, 2])), ['planCopies 3']);
  assert.deepEqual(steps(view([0, 1, 2, 3])), ['dropCopies 2']);
});

test('W7: the only copy in a zone stays while its member restarts, and when its disk is the fullest', () => {
  assert.deepEqual(steps(view([0, 1, 2, 3], { 3: { isReachable: false } })), []);
  assert.deepEqual(steps(view([1, 2, 3], { 3: { freeBytes: 100 } })), []);
});
