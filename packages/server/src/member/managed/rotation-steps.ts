/** Takes a rotation of secrets from stage to stage, so that it does not depend on the command that began it. Each step may be repeated. */
import { majoritySize } from '@synod/consensus';
import { MEMBER_CALLER } from '@synod/coordination';
import type { AccessKey } from '@synod/coordination/access-keys/access-keys-module.ts';
import { type StandingMember, standingsOf } from '@synod/coordination/control/managed/standings.ts';
import type { Question } from '@synod/coordination/control/questions.ts';
import { namespacesModule } from '@synod/coordination/namespaces/namespaces-module.ts';
import {
  type ClusterSetup,
  type SecretRotation,
  type SetupCommand,
  setupModule,
} from '@synod/coordination/setup/setup-module.ts';
import { NOTICE_POLL_MS } from '@synod/network/tls/limits.ts';
import { sleep } from '@synod/runtime/time/waiting.ts';
import { isUnserved } from '../../host/member-calls.ts';
import { type OldSecret, REVOCATION_MS, type Revocation, secretsQuestion } from '../../host/old-secrets.ts';
import { oldAccounts, revokeKeys, signOutAll } from '../../services/access-keys/old-accounts.ts';
import { ABOUT_KEPT } from '../../services/namespaces/namespace-questions.ts';
import type { ClusterParts } from './cluster-calls.ts';
import { capabilitiesIn } from './cluster-settings.ts';
import { OBSERVER_REPORT_MS, SILENT_HOLDER_MS } from './limits.ts';
import { rotationAt } from './member-secrets.ts';
import { changeSetup } from './token-calls.ts';

export class RotationSteps {
  private readonly parts: ClusterParts;
  /** When this member first saw the rotation, by the monotonic clock. */
  private seen = { keyId: '', atMs: 0 };

  constructor(parts: ClusterParts) {
    this.parts = parts;
  }

  /** Call it often, and never twice at once. */
  async advance(): Promise<void> {
    const { host, home, ports } = this.parts;
    const { service } = host;
    const setup = ports.cluster.machine.state(setupModule).setup!;
    const rotation = rotationAt(home);
    if (rotation === undefined || rotation.stage === 'done' || setup.version !== home.record.setup.version)
      return;
    const { keyId, stage, hasGrace } = rotation;
    if (stage === 'grace' && hasGrace) {
      // A user may get the role root at any time.
      if (service.status().leader === service.memberId)
        await this.revokeKeys({ keyId, revokes: 'superusers' });
      return;
    }
    if (this.seen.keyId !== keyId) this.seen = { keyId, atMs: performance.now() };
    const waitedMs = performance.now() - this.seen.atMs;
    const ready = readyMembers(await standingsOf(ports), setup.version, rotation, waitedMs);
    // The leader may be a member without the key.
    if (ready[0]?.id !== service.memberId) return;
    const enter = (next: SecretRotation['stage'], change: Partial<ClusterSetup> = {}) =>
      changeSetup(
        host,
        rotationCommand({ ...setup, ...change }, { ...rotation, stage: next }),
        MEMBER_CALLER,
      );
    if (stage === 'members') {
      if (host.observers.roster.size > 0 && waitedMs < OBSERVER_REPORT_MS * service.distanceFactor) return;
      const { members } = setup;
      await enter('superusers', {
        members: { ...members, trusted: members.trusted.slice(0, 1), bridges: [] },
      });
    } else if (stage === 'grace') await enter('applications');
    else {
      // The ports first close the connections that could make further secrets.
      await sleep(2 * NOTICE_POLL_MS);
      await this.revokeKeys({ keyId, revokes: hasGrace ? stage : 'applications' });
      const { troubles } = await askParts(this.parts, ready, { keyId, revokes: stage });
      if (troubles.length > 0) throw new Error(troubles.join('; '));
      if (stage === 'applications') await signOutAll(service);
      await enter(stage === 'applications' ? 'done' : 'grace');
    }
  }

  private async revokeKeys({ keyId, revokes }: Revocation): Promise<void> {
    const {
      host: { service },
      home,
    } = this.parts;
    const isForAll = revokes === 'applications';
    const { auth, oldKeys } = await oldAccounts(service, home.passphrases, {
      keyId,
      isLinearizable: isForAll,
    });
    // Another member may have finished meanwhile, and the keys of a later rotation do not open here.
    if (this.parts.ports.cluster.machine.state(setupModule).setup?.rotation?.keyId !== keyId) return;
    await revokeKeys(
      service,
      oldKeys.filter(({ user }) => isForAll || auth.hasRootRole(user)),
    );
  }
}

/** Takes effect only while the cluster's setup has the version of this one. */
export function rotationCommand(
  setup: ClusterSetup,
  rotation: SecretRotation,
  rootKey?: AccessKey,
): SetupCommand {
  return {
    module: 'setup',
    kind: 'rotateSecrets',
    setup: { ...setup, version: setup.version + 1 },
    rotation,
    rootKey,
  };
}

/** The members that have taken up this version of the setup. Empty: the next stage must wait, because it shuts the others out (MC11). */
export function readyMembers(
  members: readonly StandingMember[],
  version: number,
  { holders }: Pick<SecretRotation, 'holders'>,
  waitedMs: number,
): StandingMember[] {
  const ready = members.filter(({ standing }) => (standing?.version ?? 0) >= version);
  const isAwaited = (one: StandingMember): boolean =>
    holders.includes(one.id) &&
    !ready.includes(one) &&
    (one.standing !== undefined || waitedMs < SILENT_HOLDER_MS);
  return isMajority(ready, members) && !members.some(isAwaited) ? ready : [];
}

export function isMajority(some: readonly StandingMember[], all: readonly StandingMember[]): boolean {
  const voterCount = (members: typeof all): number => members.filter(({ isLearner }) => !isLearner).length;
  return voterCount(some) >= majoritySize(voterCount(all));
}

/** Asks the capabilities and the namespaces at these members. One that fails does not hold the others up. */
export async function askParts(
  { host, ports, home, capabilities }: ClusterParts,
  members: readonly StandingMember[],
  revocation: Revocation,
): Promise<{ secrets: OldSecret[]; troubles: string[] }> {
  const troubles: string[] = [];
  const askEach = async <Input, Output>(asked: Question<Input, Output>, input: Input): Promise<Output[]> => {
    const answers = members.map(({ id, name }) =>
      host.members.ask(id, { ...asked, timeoutMs: REVOCATION_MS }, input).then(
        (output) => [output],
        (error: Error) => {
          if (!isUnserved(error, asked)) troubles.push(`${name}: ${error.message}`);
          return [];
        },
      ),
    );
    return (await Promise.all(answers)).flat();
  };
  const secrets: OldSecret[] = [];
  const enabled = capabilitiesIn(capabilities, home.record.setup.settings);
  for (const capability of capabilities.filter(({ managed }) => managed?.hasOwnSecrets)) {
    const answers = await askEach(secretsQuestion(capability.name), revocation);
    if (answers.length === 0 && enabled.includes(capability))
      troubles.push(`no member answers for ${capability.name}`);
    secrets.push(...new Map(answers.flat().map((one) => [one.owner, one])).values());
  }
  const reports = (await askEach(ABOUT_KEPT, { kind: 'oldSecrets', ...revocation })).flat();
  for (const { name, group } of ports.cluster.machine.state(namespacesModule).list()) {
    const found = reports.find((report) => report.group === group)?.oldSecrets;
    if (found === undefined) troubles.push(`the namespace ${name} is not ready`);
    else secrets.push(...found.map((one) => ({ ...one, owner: `${one.owner} in namespace ${name}` })));
  }
  return { secrets, troubles };
}
