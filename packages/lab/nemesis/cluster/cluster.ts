/** The members of a run, and what an operator does with them. Every step tolerates network faults at the same time. */
import { RPC } from '@synod/client/rpc.ts';
import { type Ran, run } from '../../../server/test/cli/client/recorded-terminal.ts';
import { earlierRelease } from '../../harness/earlier-release.ts';
import { type Access, clientVariables, enableAuthentication } from '../../harness/everything-on.ts';
import { RELEASED_COMMIT } from './abilities.ts';
import { FrameProxy } from './frame-proxy.ts';
import type { Machine } from './machines.ts';
import { Member, type Setting, THIS_RELEASE, urlOf } from './member.ts';
import type { Watchdog } from './watchdog.ts';

/** Deleting a key that does not exist goes through the log but creates no revision. */
const PROBE = { key: 'nemesis-probe' };
const STATUS_TIMEOUT_MS = 500;

export class Cluster {
  readonly proxy: FrameProxy;
  readonly machines: readonly Machine[];
  readonly directory: string;
  readonly watchdog: Watchdog;
  /** The voters, running or not. */
  members: readonly Member[] = [];
  observers: readonly Member[] = [];
  /** False once a member has come, gone or changed its id. */
  isAsFounded = true;
  /** `found` adds the access key. */
  access: Access;
  private readonly setting: Setting;

  constructor(setting: Setting, machines: readonly Machine[]) {
    this.setting = setting;
    this.access = setting.access;
    this.proxy = new FrameProxy(setting.access);
    this.machines = machines;
    this.directory = setting.directory;
    this.watchdog = setting.watchdog;
  }

  async found(count: number, { isReleased }: { readonly isReleased: boolean }): Promise<void> {
    for (const machine of this.machines) await this.proxy.serve(machine);
    const release = isReleased ? earlierRelease(RELEASED_COMMIT).target : THIS_RELEASE;
    const machines = this.machines.slice(0, count);
    this.members = machines.map(
      (machine) => new Member(machine, { machines, release, joins: false }, this.setting),
    );
    await this.untilHealthy();
    if (this.access.tls !== undefined)
      this.access = await enableAuthentication(machines[0]!.addresses, this.access);
  }

  get servers(): Member[] {
    return [...this.members, ...this.observers];
  }

  /** On the machines that have no member. */
  async addObservers(): Promise<void> {
    const machines = this.members.map(({ machine }) => machine);
    for (const machine of this.machines.slice(machines.length)) {
      const origin = { machines, release: THIS_RELEASE, joins: false, observes: true };
      this.observers = [...this.observers, new Member(machine, origin, this.setting)];
      await this.untilHealthy();
    }
  }

  /** Runs a command of `synod` in this process, as root with the password. */
  synod(at: Member, ...words: readonly string[]): Promise<Ran> {
    return run([`--endpoints=${at.clientUrl}`, ...words], { environment: clientVariables(this.access) });
  }

  /** Waits until every member has committed a write, and has then applied the writes of all others. */
  async untilHealthy(): Promise<void> {
    await this.fromEach(
      'commit a write',
      (member) => member.life.isReady && member.call(RPC.deleteRange, PROBE),
    );
    await this.fromEach('answer a linearizable read', async (member) => {
      member.id = (await member.call(RPC.range, PROBE)).header!.member_id;
      return true;
    });
  }

  /** Call it after the list of members has changed. Until the consensus core has followed, one failure may cost the quorum. */
  async untilAllVote(): Promise<void> {
    this.isAsFounded = false;
    const wanted = this.members
      .map(({ id }) => id)
      .sort()
      .join();
    await this.watchdog.until(`${this.members} to be the voters`, () =>
      this.members.every(({ life }) => life.voters()?.sort().join() === wanted),
    );
  }

  /** Asks every member and observer until it answers. */
  fromEach<Answer>(
    what: string,
    ask: (member: Member) => Promise<Answer | false> | false,
  ): Promise<Answer[]> {
    return Promise.all(
      this.servers.map((member) => this.watchdog.until<Answer>(`${member} to ${what}`, () => ask(member))),
    );
  }

  /** The leader according to the first member that answers. */
  async leader(): Promise<Member | undefined> {
    const calls = this.members.map((member) => member.call(RPC.status, {}, STATUS_TIMEOUT_MS));
    const status = await Promise.any(calls).catch(() => undefined);
    return this.members.find(({ id }) => id === status?.leader);
  }

  /** Tries once. Returns true if the leadership has moved. */
  async moveLeaderTo(member: Member): Promise<boolean> {
    const leader = await this.leader();
    if (leader === undefined || leader === member) return false;
    return leader.call(RPC.moveLeader, { targetID: member.id }).then(
      () => true,
      () => false,
    );
  }

  async add(machine: Machine, { isLearner }: { readonly isLearner: boolean }): Promise<void> {
    const member = await this.startNew(machine, { isLearner });
    await member.life.untilReadyOrEnded();
    await this.watchdog.until(
      `${member} to be promoted`,
      async () =>
        !(await this.listed(machine))?.isLearner ||
        this.members[0]!.call(RPC.memberPromote, { ID: member.id }),
    );
    this.members = [...this.members, member];
    await this.untilAllVote();
  }

  /** Adds a member and starts its process. The caller puts it into `members`. */
  async startNew(machine: Machine, { isLearner }: { readonly isLearner: boolean }): Promise<Member> {
    const { ID } = await this.watchdog.until(`${machine.name} to be added`, async () => {
      const request = { peerURLs: [urlOf(machine.proxy, this.access)], isLearner };
      return (await this.listed(machine)) ?? (await this.members[0]!.call(RPC.memberAdd, request)).member;
    });
    // A member that lags would tell the new one about its predecessor at the same address.
    await this.untilHealthy();
    const machines = [...this.members.map((member) => member.machine), machine];
    const member = new Member(machine, { machines, release: THIS_RELEASE, joins: true }, this.setting);
    member.id = ID;
    return member;
  }

  /** A running member must exit by itself. Deletes its data afterwards. */
  async remove(member: Member): Promise<void> {
    member.life.excuse(/has been removed from the cluster/);
    this.members = this.members.filter((other) => other !== member);
    await this.watchdog.until(
      `${member} to be removed`,
      async () =>
        !(await this.listed(member.machine)) || this.members[0]!.call(RPC.memberRemove, { ID: member.id }),
    );
    await member.life.untilEnded();
    await this.untilAllVote();
    await member.deleteData();
  }

  async replace(member: Member): Promise<void> {
    await this.remove(member);
    await this.add(member.machine, { isLearner: false });
  }

  /** A change whose call failed may have happened, so callers look at the list before each attempt. */
  private async listed({ proxy }: Machine) {
    const { members } = await this.members[0]!.call(RPC.memberList, { linearizable: true });
    return members.find(({ peerURLs }) => peerURLs.includes(urlOf(proxy, this.access)));
  }
}
