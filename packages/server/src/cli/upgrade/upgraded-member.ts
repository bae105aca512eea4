/** One member or observer, as the cluster sees it. This uses only calls that the release before has too. */
import { CallFailure } from '@synod/client/call-failure.ts';
import type { EtcdClient } from '@synod/client/etcd-client.ts';
import { LeaseSession } from '@synod/client/lease-session.ts';
import { callOwn } from '@synod/client/own-calls.ts';
import { RPC } from '@synod/client/rpc.ts';
import { majoritySize } from '@synod/consensus';
import {
  type TurnEvidence,
  type TurnMember,
  TurnRule,
  UPGRADE_TURN_KEY,
} from '@synod/coordination/control/managed/turn-rule.ts';
import { NO_LEASE } from '@synod/coordination/state/values.ts';
import type { HealthFinding, HealthVerdict } from '@synod/dashboard/glance/verdict.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { CLUSTER_CALLS } from '../../member/managed/declared-calls.ts';
import { OBSERVER_CALLS } from '../../services/health/declared-calls.ts';
import { CommandFailure } from '../../terminal/commands/command-failure.ts';
import { EXIT_FAILED } from '../../terminal/process/exit-codes.ts';
import { askHealth, seesLeader } from '../client/ask-health.ts';

const TURN_LEASE_SECONDS = 30;
/** In etcdserverpb.Compare.CompareTarget. A missing key has no lease either. */
const COMPARE_LEASE = 4;
const WAITS = {
  restarts: 'restarts',
  hasLost: 'does not serve everything again since its last change',
  goesFirst: 'does not serve everything, and may go first',
};

/** All methods reject with CallFailure while the cluster does not answer. */
export class UpgradedMember {
  readonly name: string;
  private readonly client: EtcdClient;
  private readonly rule = new TurnRule(() => performance.now());
  private turn: LeaseSession | undefined;

  constructor(client: EtcdClient, name: string) {
    this.client = client;
    this.name = name;
  }

  /** Rejects also if the cluster has no member or observer of this name. */
  async firstVerdict(): Promise<HealthVerdict> {
    await this.verdict([this.name]);
    return await this.verdict();
  }

  verdict(without: readonly string[] = []): Promise<HealthVerdict> {
    return needHealth(this.client, without);
  }

  /** The latest cluster version that it understands. Undefined: it is no present observer, or a member before 0.12 has answered. */
  async observerVersion(): Promise<number | undefined> {
    const { observers } = await callOwn(this.client, OBSERVER_CALLS, 'list', {});
    return observers.find(({ name }) => name === this.name)?.version;
  }

  /** Resolves to the reason for waiting, or to undefined once it has the turn. */
  async takeTurn(): Promise<string | undefined> {
    if (this.turn !== undefined) return await this.whyWait();
    // The first look writes nothing. Only the look after the claim counts.
    const reason = (await this.whyWait()) ?? (await this.claim()) ?? (await this.whyWait());
    if (reason !== undefined) await this.endTurn();
    return reason;
  }

  async endTurn(): Promise<void> {
    await this.turn?.close();
    this.turn = undefined;
  }

  private async claim(): Promise<string | undefined> {
    this.turn = await LeaseSession.open(this.client, TURN_LEASE_SECONDS);
    const key = UPGRADE_TURN_KEY;
    try {
      const { succeeded } = await this.client.call(RPC.transaction, {
        compare: [{ key, target: COMPARE_LEASE, lease: NO_LEASE }],
        success: [{ request_put: { key, value: this.name, lease: this.turn.lease } }],
      });
      return succeeded ? undefined : 'another machine has the turn';
    } catch (error) {
      await this.endTurn();
      throw error;
    }
  }

  private async whyWait(): Promise<string | undefined> {
    const { kvs } = await this.client.call(RPC.range, { key: UPGRADE_TURN_KEY });
    const holder = kvs.find(({ lease }) => lease !== NO_LEASE && lease !== this.turn?.lease);
    if (holder !== undefined) return `${holder.value} has the turn`;
    const now = await this.verdict();
    let supposed = now;
    const wait = await this.rule.ask(this.name, await this.members(now), async (without) => {
      supposed = await this.verdict(without);
      return evidenceOf(now, supposed);
    });
    if (wait?.kind !== 'needed') return wait && `${wait.member} ${WAITS[wait.kind]}`;
    return `the cluster cannot do without ${this.name}. ${supposed.findings[0]?.problem ?? ''}`;
  }

  /** By name. Only the members of a managed cluster have standings. */
  private async members(verdict: HealthVerdict): Promise<TurnMember[]> {
    const { members } = await this.client.call(RPC.memberList, {});
    const shown = await callOwn(this.client, CLUSTER_CALLS, 'show', {}).catch((error: unknown) => {
      if (!(error instanceof CallFailure && error.status.code === STATUS.unimplemented)) throw error;
    });
    const standingOf = (name: string) =>
      shown === undefined
        ? releaseIn(verdict, name) && { isRestarting: false }
        : shown.members.find((member) => member.name === name)?.standing;
    const isSpare = (name: string) => verdict.members?.some((one) => one.name === name && one.spareVotesIn);
    return members
      .filter(({ name, isLearner }) => name !== '' && (!isLearner || isSpare(name)))
      .map(({ name, isLearner }) => ({
        id: name,
        isVoter: !isLearner,
        standing: standingOf(name) || undefined,
      }));
  }
}

export async function needHealth(
  client: EtcdClient,
  without: readonly string[],
  isEnough = seesLeader,
): Promise<HealthVerdict> {
  const verdict = await askHealth(client, { without }, undefined, isEnough);
  if (verdict?.members !== undefined || verdict?.isCutOff) return verdict;
  throw new CommandFailure(
    EXIT_FAILED,
    'the members that answer run too early a release. Follow "By hand" in docs/operate/upgrade.md',
  );
}

/** Undefined: it does not answer, or is an observer. */
export function releaseIn({ members }: HealthVerdict, name: string): string | undefined {
  return members?.find((member) => member.name === name)?.release;
}

/** What the member served at the first verdict, and does not serve at the second. Undefined: nothing. */
export function lossOf(
  name: string,
  before: HealthVerdict | undefined,
  now: HealthVerdict,
): string | undefined {
  // Releases word findings differently, so this counts them. The first word names a capability, a group or the member itself.
  const subjectOf = ({ problem }: HealthFinding): string => problem.split(' ')[0]!;
  const troubles = (verdict: HealthVerdict) => [
    ...new Set([...findingsAbout(name, verdict), ...failuresIn(verdict)]),
  ];
  const known = before === undefined ? [] : troubles(before);
  const countIn = (findings: HealthFinding[], like: HealthFinding): number =>
    findings.filter((one) => subjectOf(one) === subjectOf(like)).length;
  const finding = troubles(now).find(
    (one) =>
      countIn(troubles(now), one) > countIn(known, one) &&
      !known.some(({ problem }) => problem === one.problem),
  );
  if (finding !== undefined) return finding.problem;
  const votesIn = (verdict: HealthVerdict | undefined, group: string) =>
    verdict?.groups.some((one) => one.name === group && one.voting.includes(name));
  // A group that has moved away has all its votes.
  const group = now.groups.find(
    (one) => one.voting.length < one.voterCount && votesIn(before, one.name) && !votesIn(now, one.name),
  );
  return group && `${name} does not vote in group ${group.name}.`;
}

/** As `obstaclesToRestart`, from what every release's `synod health` says. */
function evidenceOf(now: HealthVerdict, supposed: HealthVerdict): TurnEvidence {
  const losesMajority = now.groups.some(({ voting, voterCount }) => {
    const left = voting.filter((name) => !supposed.without.includes(name));
    return voting.length >= majoritySize(voterCount) && left.length < majoritySize(voterCount);
  });
  const needsEveryDisk = now.caveats !== undefined && failuresIn(supposed).every((one) => one.isLackOfDisks);
  const isWitness = (name: string) => now.sites?.some((site) => site.name === name && site.isWitness);
  const leavesOnlyWitnesses = now.members?.every(
    ({ name }) => supposed.without.includes(name) || isWitness(name),
  );
  const isWaitingUseless = needsEveryDisk || leavesOnlyWitnesses || failuresIn(now).length > 0;
  return {
    isSafe: supposed.isOk || (!losesMajority && isWaitingUseless),
    broken: (now.members ?? []).flatMap(({ name, release }) =>
      release !== undefined && findingsAbout(name, now).length > 0 ? name : [],
    ),
  };
}

function findingsAbout(name: string, { findings }: HealthVerdict): HealthFinding[] {
  const names = ({ problem }: HealthFinding): boolean =>
    problem.split(' ').some((word) => word.replace(/[.,:;]$/, '') === name);
  return findings.filter((finding) => finding.severity !== 'warning' && names(finding));
}

function failuresIn({ findings }: HealthVerdict): HealthFinding[] {
  return findings.filter(({ severity }) => severity === 'failure');
}
