/** Bugs planted in the moves of groups. */
import type { ReplicaApi } from '@synod/consensus';
import {
  type GroupKeeper,
  type GroupRecord,
  groupsModule,
  type Placement,
  placementsModule,
} from '@synod/coordination';
import type { GroupKeeperParts } from '@synod/coordination/service/group-keeper.ts';
import type { Mutant } from '../members/mutant.ts';

export interface MoveMutant extends Mutant {
  readonly keeper?: (keeper: GroupKeeper) => void;
  /** A former host deletes its journal too, and later begins an empty one. */
  readonly deletesJournal?: boolean;
}

function partsOf(keeper: GroupKeeper): GroupKeeperParts {
  return (keeper as unknown as { parts: GroupKeeperParts }).parts;
}

export const MOVE_MUTANTS: readonly MoveMutant[] = [
  {
    name: 'steps-by-old-placement',
    of: 'H2',
    what: "a group's leader changes the membership without a linearizable read of the placement",
    keeper: (keeper) => {
      const parts = partsOf(keeper);
      const read: ReplicaApi['read'] = (done) => done(undefined);
      Object.assign(parts, { cluster: { ...parts.cluster, replica: { read } } });
    },
  },
  {
    name: 'leaves-before-copy',
    of: 'H2',
    what: 'the old hosts leave as soon as one member of the target has the state',
    machine: (machine) => {
      const placements = machine.state(placementsModule) as unknown as { put(placement: Placement): true };
      const put = placements.put.bind(placements);
      placements.put = (placement) => {
        const { stage, awaited, name, edition } = placement;
        const isConfirmed =
          stage === 'copying' && machine.state(placementsModule).of(name)?.edition === edition;
        return put({ ...placement, awaited: isConfirmed ? [] : awaited });
      };
    },
  },
  {
    name: 'former-host-deletes-journal',
    of: 'H3',
    what: 'a former host deletes its journal, and returns with an empty one',
    deletesJournal: true,
  },
  {
    name: 'releases-unconfirmed',
    of: 'H4',
    what: "a group's leader releases the former hosts when it has proposed the new voters, before a quorum confirms them",
    keeper: (keeper) => {
      const { name, replica, cluster, submit } = partsOf(keeper);
      const change = replica.changeMembership.bind(replica);
      replica.changeMembership = (wanted) => {
        change(wanted);
        const { edition, hosts } = cluster.machine.state(placementsModule).of(name) ?? {};
        if (edition !== undefined && wanted.voters.join() === hosts?.join())
          submit({ module: 'placements', kind: 'release', name, edition }, () => {});
      };
    },
  },
  {
    name: 'reuses-dropped-number',
    of: 'H5',
    what: 'a new group gets the number after that of the newest one that is not dropped',
    machine: (machine) => {
      const records = machine.state(groupsModule);
      const inside = records as unknown as { put(group: GroupRecord): GroupRecord };
      records.found = (name, founders) =>
        inside.put({ name, number: (records.list().at(-1)?.number ?? 0) + 1, founders, hosts: [] });
    },
  },
];
