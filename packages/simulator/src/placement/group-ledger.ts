/** What has been committed in one group other than 0, and the checks that its membership follows its placements (H2, H4). */

import {
  allMembers,
  decodeMembership,
  type Entry,
  isVoter,
  type MemberId,
  type Membership,
  simpleMembership,
} from '@synod/consensus';
import type { CoordinationMachine, GroupRecord, Placement } from '@synod/coordination';
import type { ProtocolChecker } from '../checkers/protocol-under-test.ts';
import { StateHashCheck } from '../checkers/state-hash-check.ts';
import { CommandLog } from '../model/command-log.ts';
import { require } from '../model/rule-broken.ts';
import type { GroupWatch } from './running-group.ts';

export interface GroupLedgerParts {
  readonly record: GroupRecord;
  /** Undefined: it was founded on every member. */
  readonly placement: Placement | undefined;
  readonly checker: ProtocolChecker;
  /** The newest committed list of members. */
  readonly directory: () => CoordinationMachine['directory'];
}

export class GroupLedger implements GroupWatch {
  readonly name: string;
  readonly checker: ProtocolChecker;
  readonly log = new CommandLog((entry) => this.committed(entry));
  readonly stateHashes = new StateHashCheck();
  /** The last committed one. */
  membership: Membership;
  changes = 0;
  isDropped = false;
  readonly stores = new Map<string, number>();
  private readonly directory: GroupLedgerParts['directory'];
  /** The newest placement, and the earlier ones that the membership has not left behind yet. */
  private readonly placements: (Placement | undefined)[];
  /** The end of the log when the last move began. */
  private moveIndex = 0;

  constructor({ record, placement, checker, directory }: GroupLedgerParts) {
    this.name = record.name;
    this.checker = checker;
    this.directory = directory;
    this.placements = [placement];
    this.membership = simpleMembership({ voters: record.founders as MemberId[], learners: [] });
  }

  get placement(): Placement | undefined {
    return this.placements.at(-1);
  }

  /** Group 0 has committed a new edition. `awaited`: those of the move that it belongs to. */
  placed(placement: Placement, awaited: readonly string[]): void {
    const before = this.placement;
    this.placements.push(placement);
    if (placement.stage === 'copying') this.moveIndex = this.log.last;
    else if (placement.stage === 'settled') this.checkHolders('H4');
    else if (before?.stage === 'copying')
      for (const id of awaited)
        require((this.stores.get(id) ?? -1) >= this.moveIndex, 'H2', () =>
          `the old hosts of ${this.name} leave before ${id} has its state`);
  }

  givenUp(member: string): void {
    this.stores.delete(member);
    if (this.isDropped) return;
    // It may be a learner again already, if it has heard late of its release.
    require(!isVoter(this.membership, member as MemberId), 'H4', () =>
      `${member} deletes its store of ${this.name}, in which it votes`);
    const hasState = (id: string): boolean => this.stores.has(id);
    require(this.placement!.holders.some(hasState) || this.log.last === 0, 'H2', () =>
      `no holder of ${this.name} has its state`);
  }

  takesPart(member: string): boolean {
    return allMembers(this.membership).some((id) => id === member);
  }

  private exists(member: string): boolean {
    return this.directory().standing(member) !== 'gone';
  }

  private committed({ kind, payload, index }: Entry): void {
    if (kind !== 'membership' || this.isDropped) return;
    const before = this.membership;
    this.membership = decodeMembership(payload);
    this.changes++;
    const followed = this.placements.findIndex((placement) => this.explains(placement, before));
    require(followed >= 0, 'H2', () => `entry ${index} of ${this.name} follows an outdated placement`);
    this.placements.splice(0, followed);
    this.checkHolders('H2');
  }

  /** Whether a leader that knows this placement may go from `before` to the present membership. */
  private explains(placement: Placement | undefined, before: Membership): boolean {
    const { voters, learners } = this.membership;
    const [was, is] = [
      [...before.voters, ...before.learners],
      [...voters, ...learners],
    ];
    const left = was.filter((id) => !is.includes(id));
    if (placement === undefined) return left.every((id) => this.directory().standing(id) !== 'member');
    const { stage, hosts, target } = placement;
    const isWanted = (id: string): boolean => hosts.includes(id) || target.includes(id);
    const mayChangeVoters = stage === 'switching' || stage === 'settled';
    return (
      is.every((id) => was.includes(id) || isWanted(id)) &&
      left.every((id) => !isWanted(id) || !this.exists(id)) &&
      (mayChangeVoters || voters.join() === before.voters.join())
    );
  }

  private checkHolders(rule: 'H2' | 'H4'): void {
    for (const id of allMembers(this.membership))
      require(this.placement?.holders.includes(id) !== false || !this.exists(id), rule, () =>
        `${id} takes part in ${this.name}, but is released`);
  }
}
