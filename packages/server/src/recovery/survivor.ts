/** A member's part in a recovery that any survivor coordinates (docs/internals/spec/recovery.md). */
import type { ReplicaStatus } from '@synod/consensus';
import type { CoordinationMember, GroupRecord } from '@synod/coordination';
import type { MemberGroups } from '../groups/member-groups.ts';
import type { MemberQuestions } from '../host/member-calls.ts';
import type { Log } from '../log/log.ts';
import { nextDismissal } from './list-changes.ts';
import type { OwnCopies } from './own-copies.ts';
import { SURVIVOR_ANSWER_MS } from './recovery-calls.ts';
import type { ForceOrder, GroupIdentity, RecoveryFile, TextEntry } from './recovery-file.ts';
import { areQuorum, type GroupCopy, groupTitle, type SurvivorReport } from './recovery-plan.ts';

/** Characters of JSON in one answer. */
const PAGE_LENGTH = 2 ** 20;
/** The answer to the coordinator, and its answer to the operator, leave first. */
const RESTART_DELAY_MS = 200;

export interface SurvivorParts {
  readonly cluster: CoordinationMember;
  readonly members: MemberQuestions;
  readonly copies: OwnCopies;
  readonly file: RecoveryFile;
  readonly log: Log;
  readonly groups: Pick<MemberGroups, 'copyOf' | 'catchUp' | 'refresh'>;
  readonly connectedPeers: () => readonly string[];
  /** Stops the member, and starts it again in this process. */
  readonly restart: () => void;
}

export interface LiveReport extends SurvivorReport {
  readonly reaches: readonly string[];
  /** The latest run that it has joined since it started. */
  readonly run: number;
}

export interface ForceRequest {
  readonly run: number;
  readonly survivors: readonly string[];
  /** `contributors` are asked for their entries above `after`. */
  readonly orders: readonly (Omit<ForceOrder, 'entries'> & {
    readonly after: number;
    readonly contributors: readonly string[];
  })[];
}

export interface SurvivorQuestions {
  'recover-report'(input: null): Promise<LiveReport>;
  'recover-fence'(input: { readonly run: number; readonly lost: readonly string[] }): Promise<LiveReport>;
  'recover-entries'(input: {
    readonly group: GroupIdentity;
    readonly after: number;
    readonly offset: number;
  }): string;
  /** Fetches the contributions. A member that has its orders restarts, and then gives none. */
  'recover-prepare'(input: ForceRequest): Promise<null>;
  'recover-force'(input: { readonly run: number }): Promise<null>;
  'recover-progress'(input: null): Promise<{
    readonly isBusy: boolean;
    readonly groups: readonly { readonly name: string; readonly isOpen: boolean; readonly works: boolean }[];
  }>;
}

export function askSurvivor<Name extends keyof SurvivorQuestions>(
  members: MemberQuestions,
  member: string,
  name: Name,
  input: Parameters<SurvivorQuestions[Name]>[0],
): Promise<Awaited<ReturnType<SurvivorQuestions[Name]>>> {
  return members.ask(member, name, input, SURVIVOR_ANSWER_MS);
}

export class Survivor {
  private readonly parts: SurvivorParts;
  /** Only rises. Not durable: a member that restarts takes no order of an earlier run. */
  private run = 0;
  /** The contribution that another survivor is reading. */
  private offered = { key: '', json: '' };

  private prepared: (Omit<ForceRequest, 'orders'> & { readonly orders: readonly ForceOrder[] }) | undefined;

  constructor(parts: SurvivorParts) {
    this.parts = parts;
    const answers: SurvivorQuestions = {
      'recover-report': () => this.report(),
      'recover-fence': ({ run, lost }) => this.fence(run, lost),
      'recover-entries': ({ group, after, offset }) => this.page(group, after, offset),
      'recover-prepare': (request) => this.prepare(request),
      'recover-force': ({ run }) => this.force(run),
      'recover-progress': () => this.progress(),
    };
    for (const [name, answer] of Object.entries(answers)) parts.members.serve(name, answer);
  }

  private get hasWork(): boolean {
    const { orders, survivors } = this.parts.file.facts;
    return orders.length > 0 || survivors !== undefined;
  }

  private async report(): Promise<LiveReport> {
    const { copies, connectedPeers } = this.parts;
    const working = await this.workingGroups();
    this.refuseIfBusy();
    const report = copies.report((group) => this.copyOf(group, working.has(group.name)));
    return { ...report, reaches: connectedPeers(), run: this.run };
  }

  /** A group that works is not held up by reading its journal. */
  private copyOf(group: GroupRecord, works: boolean): GroupCopy {
    const status = this.statusOf(group.name);
    if (status === undefined || !works) return this.parts.copies.copyOf(group, status);
    const { epoch, lastIndex, commitIndex, membership, leader } = status;
    const epochStarts = [{ index: commitIndex, epoch }];
    return {
      leader,
      position: { epoch, lastIndex, lastEpoch: epoch, commitIndex, memberships: [membership], epochStarts },
    };
  }

  private fence(run: number, lost: readonly string[]): Promise<LiveReport> {
    const { file, cluster, log } = this.parts;
    this.refuseIfBusy();
    if (run <= this.run) throw new Error('another recovery has begun');
    this.run = run;
    file.update({ lost });
    cluster.membersChanged();
    log.warn('takes part in a recovery, and refuses the lost members from now on', { lost });
    return this.report();
  }

  private page(group: GroupIdentity, after: number, offset: number): string {
    const key = `${this.run} ${group.number} ${after}`;
    if (offset === 0)
      this.offered = { key, json: JSON.stringify(this.parts.copies.contribution(group, after)) };
    if (this.offered.key !== key) throw new Error('another recovery has begun');
    const page = this.offered.json.slice(offset, offset + PAGE_LENGTH);
    if (page.length < PAGE_LENGTH) this.offered = { key: '', json: '' };
    return page;
  }

  private async prepare({ run, survivors, orders: wanted }: ForceRequest): Promise<null> {
    const orders: ForceOrder[] = [];
    for (const { group, epoch, after, contributors } of wanted) {
      const contributions: TextEntry[][] = [];
      for (const member of contributors) contributions.push(await this.entriesOf(member, group, after));
      orders.push({ group, epoch, entries: contributions.flat() });
    }
    this.prepared = { run, survivors, orders };
    return null;
  }

  private async force(run: number): Promise<null> {
    const { file, restart, cluster, groups } = this.parts;
    await groups.refresh();
    this.refuseIfBusy();
    if (run !== this.run || run !== this.prepared?.run)
      throw new Error('it has restarted, or another recovery has begun');
    const { survivors, orders } = this.prepared;
    for (const { group } of orders) {
      const status = this.statusOf(group.name);
      if (status?.leader === undefined) continue;
      if (
        status.leader !== cluster.service.memberId ||
        status.changingMembership ||
        areQuorum(survivors, status.membership)
      )
        throw new Error(`${groupTitle(group)} has a leader again`);
    }
    file.update({
      orders,
      survivors: orders.some(({ group }) => group.number === 0) ? survivors : undefined,
    });
    setTimeout(restart, RESTART_DELAY_MS).unref();
    return null;
  }

  private async entriesOf(member: string, group: GroupIdentity, after: number): Promise<TextEntry[]> {
    for (let json = ''; ; ) {
      const page = await askSurvivor(this.parts.members, member, 'recover-entries', {
        group,
        after,
        offset: json.length,
      });
      json += page;
      if (page.length < PAGE_LENGTH) return JSON.parse(json);
    }
  }

  private async progress(): ReturnType<SurvivorQuestions['recover-progress']> {
    const { copies, cluster, file } = this.parts;
    const working = await this.workingGroups();
    return {
      isBusy: this.hasWork || nextDismissal(cluster, file) !== undefined,
      groups: copies.groups.map(({ name }) => ({
        name,
        isOpen: this.statusOf(name) !== undefined,
        works: working.has(name),
      })),
    };
  }

  /** The names of the groups in which a quorum confirms a read now. */
  private async workingGroups(): Promise<Set<string>> {
    const { cluster, copies, groups } = this.parts;
    const working = new Set<string>();
    const readFirst = async () => (await new Promise((done) => cluster.replica.read(done))) === undefined;
    await groups.refresh();
    await Promise.all(
      copies.groups.map(async ({ name }) => {
        if (this.statusOf(name)?.leader === undefined) return;
        if (await (name === '' ? readFirst() : groups.catchUp(name))) working.add(name);
      }),
    );
    await groups.refresh();
    return working;
  }

  /** Undefined: the group is not open. */
  private statusOf(name: string): ReplicaStatus | undefined {
    const { cluster, groups } = this.parts;
    return name === '' ? cluster.replica.status() : groups.copyOf(name)?.status;
  }

  private refuseIfBusy(): void {
    if (this.hasWork) throw new Error('it is still carrying out a recovery');
  }
}
