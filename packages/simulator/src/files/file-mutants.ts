/** One planted bug for each rule of the file store. Each changes production objects after they were made. */

import type { CoordinationMember } from '@synod/coordination';
import type { BlobKeeper } from '@synod/coordination/files/blobs/blob-keeper.ts';
import type { EventCourier } from '@synod/coordination/files/event-courier.ts';
import type { FilesState } from '@synod/coordination/files/state/files-state.ts';
import { type Mutant, plant } from '../members/mutant.ts';

export interface FileMutant extends Mutant {
  readonly state?: (state: FilesState) => void;
  readonly courier?: (courier: EventCourier) => void;
  readonly keeper?: (keeper: BlobKeeper, member: CoordinationMember) => void;
}

export const FILE_MUTANTS: readonly FileMutant[] = [
  {
    name: 'one-receipt-is-enough',
    of: 'F1',
    what: 'one receipt is enough',
    state: ({ store }) => Object.defineProperty(store.disks, 'receiptsNeeded', { value: 1 }),
  },
  {
    name: 'unknown-put-acknowledged',
    of: 'F2',
    what: 'a put whose outcome is unknown is acknowledged',
    keeper: (keeper) =>
      plant(
        keeper,
        'change',
        (change) => (kind, input) =>
          change(kind, input).catch((error) =>
            error.code === 'outcomeUnknown' ? ({} as never) : Promise.reject(error),
          ),
      ),
  },
  {
    name: 'receipt-before-name-synced',
    of: 'F3',
    what: 'a receipt is given before the name of the file is synced',
    keeper: ({ life }) => plant(life.ports.disk, 'syncNames', () => async () => {}),
  },
  {
    name: 'garbage-above-the-floor',
    of: 'F4',
    what: 'a file that the state does not know is garbage, even above the floor',
    state: ({ store }) =>
      plant(
        store.ledger,
        'verdict',
        (verdict) => (id, disk) => (verdict(id, disk) === 'open' ? 'garbage' : verdict(id, disk)),
      ),
  },
  {
    name: 'late-entry-below-the-floor',
    of: 'F5',
    what: 'a late entry is not compared with the floor',
    state: ({ store }) =>
      plant(store.ledger, 'admit', (admit) => (body) => admit({ ...body, life: Number.MAX_SAFE_INTEGER })),
  },
  {
    name: 'copy-counts-for-any-plan',
    of: 'F6',
    what: 'a finished copy counts for any plan',
    state: ({ store }) =>
      plant(
        store.ledger,
        'have',
        (have) => (blob, disk) => have(blob, disk, blob.join.find((join) => join.disk === disk)?.plan ?? 0),
      ),
  },
  {
    name: 'blob-jobs-side-by-side',
    of: 'F7',
    what: 'jobs for one blob run side by side',
    keeper: ({ life }) => plant(life.shelf, 'exclusively', () => (_, job) => job()),
  },
  {
    name: 'drop-without-counting',
    of: 'F8',
    what: 'a drop does not count the other copies',
    state: ({ store }) =>
      plant(store.ledger, 'drop', (drop) => (blob, disk) => {
        Object.defineProperty(store.disks, 'copiesWanted', { value: 0, configurable: true });
        drop(blob, disk);
        Reflect.deleteProperty(store.disks, 'copiesWanted');
      }),
  },
  {
    name: 'bad-copy-deleted',
    of: 'F9',
    what: 'a bad copy is deleted when it is found',
    keeper: ({ life: { shelf } }) =>
      plant(
        shelf,
        'isGood',
        (isGood) => async (blob) => (await isGood(blob)) || shelf.remove(blob).then(() => false),
      ),
  },
  {
    name: 'floor-never-rises',
    of: 'F10',
    what: 'the floor never rises',
    state: ({ store }) => plant(store.disks, 'raiseFloor', () => () => {}),
  },
  {
    name: 'answer-amid-an-entry',
    of: 'F11',
    what: 'a question is answered in the middle of an entry',
    keeper: (_, { service, machine }) =>
      plant(
        service,
        'ask',
        (ask) => (module, isLinearizable, answer, completion) =>
          machine.isAtRest || isLinearizable
            ? ask(module, isLinearizable, answer, completion)
            : completion.complete(answer(machine.state(module))),
      ),
  },
  {
    name: 'block-checksums-ignored',
    of: 'F12',
    what: 'the checksums of blocks are not compared',
    keeper: ({ life }) =>
      Object.assign(life.shelf.format, {
        isGoodBlock: (_: unknown, __: number, bytes?: Uint8Array) => (bytes?.length ?? 0) > 4,
      }),
  },
  {
    name: 'page-skips-keys',
    of: 'F13',
    what: 'the next page skips the keys that begin with the last one',
    state: ({ listings }) =>
      plant(
        listings,
        'list',
        (list) => (question) => list({ ...question, after: question.after && `${question.after}\u{10ffff}` }),
      ),
  },
  {
    name: 'copy-without-references',
    of: 'F14',
    what: 'a copy takes no reference to its parts',
    state: ({ store }) => plant(store.parts, 'share', () => () => {}),
  },
  {
    name: 'folder-moved-below-itself',
    of: 'F15',
    what: 'a folder may be moved below itself',
    state: ({ moves }) => plant(moves, 'checkApart', () => () => {}),
  },
  {
    name: 'unanswered-events-count-as-brought',
    of: 'F18',
    what: 'events are done although their target has not answered',
    courier: ({ ports }) =>
      plant(ports, 'deliver', (deliver) => (target, batch) => deliver(target, batch).then(() => undefined)),
  },
  {
    name: 'new-leader-renames-events',
    of: 'F18',
    what: 'a leader brings the open batch of another under its own name',
    courier: ({ ports }) =>
      plant(
        ports,
        'deliver',
        (deliver) => (target, batch) => deliver(target, { ...batch, source: ports.source }),
      ),
  },
  {
    name: 'folders-without-events',
    of: 'F18',
    what: 'a folder that is renamed or removed as one name makes no events',
    state: ({ store }) => plant(store.events, 'watches', () => () => false),
  },
  {
    name: 'garbage-goes-during-backup',
    of: 'B3',
    what: 'a keeper deletes garbage although a backup holds the blobs',
    keeper: ({ life }) => Object.assign(life.ports, { isHeld: undefined }),
  },
  {
    name: 'spares-not-told',
    of: 'H10',
    what: 'a keeper takes every member for a voter',
    keeper: ({ life }) => Object.assign(life.ports, { spares: undefined }),
  },
  {
    name: 'zones-not-told',
    of: 'W7',
    what: 'a disk does not tell its zone',
    keeper: ({ life }) => Object.assign(life.ports, { zone: undefined }),
  },
];
