/** A member's part in a recovery that any survivor coordinates (docs/internals/spec/recovery.md). */

import { assert, type Membership, type ReplicaStatus } from '@synod/consensus';
import { type ControlPorts, catchUp } from '../ports.ts';
import { question } from '../questions.ts';
import { nextDismissal, toReinstate } from './list-changes.ts';
import { OutdatedJournals } from './outdated-journals.ts';
import type { OwnCopies } from './own-copies.ts';
import {
  areQuorum,
  type GroupCopy,
  groupTitle,
  type ReportedGroup,
  type SurvivorReport,
} from './recovery-plan.ts';
import type { ForceOrder, GroupIdentity, RecoveryRecord, TextEntry } from './recovery-record.ts';

/** A survivor may have to read all its journals before it answers. */
export const SURVIVOR_ANSWER_MS = 60_000;
/** Characters of JSON in one answer. */
const PAGE_LENGTH = 2 ** 20;
/** The answer to the coordinator, and its answer to the operator, leave first. */
const RESTART_DELAY_MS = 200;

export interface SurvivorParts {
  readonly ports: ControlPorts;
  readonly copies: OwnCopies;
  readonly record: RecoveryRecord;
  /** Also those that are not in this member's list. */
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

interface SurvivorProgress {
  readonly isBusy: boolean;
  readonly groups: readonly { readonly name: string; readonly isOpen: boolean; readonly works: boolean }[];
}

const asked = <Input, Output>(name: string) => question<Input, Output>(`recover-${name}`, SURVIVOR_ANSWER_MS);

export const SURVIVOR = {
  /** Also on the groups in the question. An earlier release ignores them, and sends none. */
  report: asked<readonly ReportedGroup[] | null, LiveReport>('report'),
  fence: asked<{ readonly run: number; readonly lost: readonly string[] }, LiveReport>('fence'),
  entries: asked<{ readonly group: GroupIdentity; readonly after: number; readonly offset: number }, string>(
    'entries',
  ),
  /** To a former host, before these groups are forced. */
  outdate: asked<{ readonly run: number; readonly groups: readonly GroupIdentity[] }, null>('outdate'),
  /** Fetches the contributions. A member that has its orders restarts, and then gives none. */
  prepare: asked<ForceRequest, null>('prepare'),
  force: asked<{ readonly run: number }, null>('force'),
  progress: asked<null, SurvivorProgress>('progress'),
};

export class Survivor {
  private readonly parts: SurvivorParts;
  private readonly outdated: OutdatedJournals;
  /** Only rises. Not durable: a member that restarts takes no order of an earlier run. */
  private run = 0;
  /** The contribution that another survivor is reading. */
  private offered = { key: '', json: '' };

  private prepared: (Omit<ForceRequest, 'orders'> & { readonly orders: readonly ForceOrder[] }) | undefined;

  constructor(parts: SurvivorParts) {
    this.parts = parts;
    this.outdated = new OutdatedJournals(parts);
    const { members } = parts.ports;
    members.serve(SURVIVOR.report, (groups) => this.report(groups ?? []));
    members.serve(SURVIVOR.fence, ({ run, lost }) => this.fence(run, lost));
    members.serve(SURVIVOR.entries, ({ group, after, offset }) => this.page(group, after, offset));
    members.serve(SURVIVOR.outdate, ({ run, groups }) => this.outdate(run, groups));
    members.serve(SURVIVOR.prepare, (request) => this.prepare(request));
    members.serve(SURVIVOR.force, ({ run }) => this.force(run));
    members.serve(SURVIVOR.progress, () => this.progress());
  }

  private get hasWork(): boolean {
    const { orders, survivors } = this.parts.record.facts;
    return orders.length > 0 || survivors !== undefined;
  }

  private async report(ofOthers: readonly ReportedGroup[] = []): Promise<LiveReport> {
    const { copies, connectedPeers, ports } = this.parts;
    const working = await this.workingGroups();
    this.refuseIfBusy();
    const report = copies.report((group) => this.copyOf(group, working.has(group.name)), ofOthers);
    const reaches = connectedPeers();
    const reinstated = toReinstate(ports.cluster, (id) => id === report.id || reaches.includes(id));
    return { ...report, reaches, run: this.run, reinstates: reinstated?.id ?? null };
  }

  /** A group that works is not held up by reading its journal. */
  private copyOf(group: GroupIdentity, works: boolean): GroupCopy {
    const status = this.statusOf(group.name);
    if (status === undefined || !works) return this.parts.copies.copyOf(group, status);
    const { epoch, lastIndex, commitIndex, leader } = status;
    const memberships = this.membershipsOf(group, status);
    const epochStarts = [{ index: commitIndex, epoch }];
    return {
      leader,
      position: { epoch, lastIndex, lastEpoch: epoch, commitIndex, memberships, epochStarts },
    };
  }

  /** A leader of Multi-Paxos confirms reads while a change of members waits for the lost ones. Only its journal shows the next members. */
  private membershipsOf(group: GroupIdentity, status: ReplicaStatus): Membership[] {
    const { position } = status.changingMembership ? this.parts.copies.copyOf(group, status) : {};
    return [status.membership, ...(position?.memberships.slice(1) ?? [])];
  }

  private fence(run: number, lost: readonly string[]): Promise<LiveReport> {
    const { cluster, log } = this.parts.ports;
    this.refuseIfBusy();
    if (run <= this.run) throw new Error('another recovery has begun');
    assert(!lost.includes(cluster.service.memberId), 'RC1: a member that answers is not lost');
    this.run = run;
    this.parts.record.update({ lost });
    cluster.membersChanged();
    log.warn('takes part in a recovery, and refuses the lost members from now on', { lost });
    return this.report();
  }

  private outdate(run: number, groups: readonly GroupIdentity[]): null {
    if (run !== this.run) throw new Error('it has restarted, or another recovery has begun');
    this.outdated.add(groups);
    return null;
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
    const { record, restart, ports } = this.parts;
    const { cluster } = ports;
    const working = await this.workingGroups();
    this.refuseIfBusy();
    if (run !== this.run || run !== this.prepared?.run)
      throw new Error('it has restarted, or another recovery has begun');
    const { survivors, orders } = this.prepared;
    for (const { group } of orders) {
      const status = this.statusOf(group.name);
      if (status === undefined || !working.has(group.name)) continue;
      const next = this.membershipsOf(group, status).at(-1)!;
      if (status.leader !== cluster.service.memberId || areQuorum(survivors, next))
        throw new Error(`${groupTitle(group)} has a leader again`);
    }
    assert(!survivors.some((id) => record.isLost(id)), 'RC3: a recovery goes on without the lost members');
    record.update({
      orders,
      survivors: orders.some(({ group }) => group.number === 0) ? survivors : undefined,
    });
    ports.inBackground(ports.sleep(RESTART_DELAY_MS).then(restart));
    return null;
  }

  private async entriesOf(member: string, group: GroupIdentity, after: number): Promise<TextEntry[]> {
    for (let json = ''; ; ) {
      const page = await this.parts.ports.members.ask(member, SURVIVOR.entries, {
        group,
        after,
        offset: json.length,
      });
      json += page;
      if (page.length < PAGE_LENGTH) return JSON.parse(json);
    }
  }

  private async progress(): Promise<SurvivorProgress> {
    const { copies, ports, record } = this.parts;
    const working = await this.workingGroups();
    return {
      isBusy:
        this.hasWork ||
        record.facts.outdated !== undefined ||
        nextDismissal(ports.cluster, record) !== undefined,
      groups: copies.groups.map(({ name }) => ({
        name,
        isOpen: this.statusOf(name) !== undefined,
        works: working.has(name),
      })),
    };
  }

  /** The names of the groups in which a quorum confirms a read now. */
  private async workingGroups(): Promise<Set<string>> {
    const { cluster, copies: groups } = this.parts.ports;
    const working = new Set<string>();
    await groups.refresh();
    await Promise.all(
      this.parts.copies.groups.map(async ({ name }) => {
        if (this.statusOf(name)?.leader === undefined) return;
        if (await (name === '' ? catchUp(cluster) : groups.catchUp(name))) working.add(name);
      }),
    );
    await groups.refresh();
    return working;
  }

  /** Undefined: the group is not open. */
  private statusOf(name: string): ReplicaStatus | undefined {
    const { cluster, copies } = this.parts.ports;
    return name === ''
      ? cluster.replica.status()
      : copies.copies().find((copy) => copy.name === name)?.status;
  }

  private refuseIfBusy(): void {
    if (this.hasWork) throw new Error('it is still carrying out a recovery');
  }
}
