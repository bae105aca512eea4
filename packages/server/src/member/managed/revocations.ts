/** Asks the capabilities and the namespaces for their part in a rotation of secrets. */
import type { StandingMember } from '@synod/coordination/control/managed/standings.ts';
import type { Question } from '@synod/coordination/control/questions.ts';
import { namespacesModule } from '@synod/coordination/namespaces/namespaces-module.ts';
import { isUnserved } from '../../host/member-calls.ts';
import { type OldSecret, REVOCATION_MS, type Revocation, secretsQuestion } from '../../host/old-secrets.ts';
import { ABOUT_KEPT } from '../../services/namespaces/namespace-questions.ts';
import type { ClusterParts } from './cluster-calls.ts';
import { capabilitiesIn } from './cluster-settings.ts';

/** One member that fails does not hold the others up. */
export async function askParts(
  { host, ports, home, capabilities }: ClusterParts,
  members: readonly StandingMember[],
  revocation: Revocation,
): Promise<{ secrets: OldSecret[]; troubles: string[] }> {
  const askEach = async <Input, Output>(asked: Question<Input, Output>, input: Input, at = members) => {
    const failed = new Map<StandingMember, string>();
    const answers = at.map((member) =>
      host.members.ask(member.id, { ...asked, timeoutMs: REVOCATION_MS }, input).then(
        (output) => [output],
        (error: Error) => {
          if (!isUnserved(error, asked)) failed.set(member, `${member.name}: ${error.message}`);
          return [];
        },
      ),
    );
    return { answers: (await Promise.all(answers)).flat(), failed };
  };
  const secrets: OldSecret[] = [];
  const troubles: string[] = [];
  const enabled = capabilitiesIn(capabilities, home.record.setup.settings);
  for (const capability of capabilities.filter(({ managed }) => managed?.hasOwnSecrets)) {
    const asked = secretsQuestion(capability.name);
    const { answers, failed } = await askEach(asked, revocation);
    const again =
      answers.length > 0 &&
      (await askEach(asked, { ...revocation, isDoneElsewhere: true }, [...failed.keys()]));
    troubles.push(...(again ? again.failed : failed).values());
    if (answers.length === 0 && enabled.includes(capability))
      troubles.push(`no member answers for ${capability.name}`);
    const all = [...answers, ...(again ? again.answers : [])].flat();
    secrets.push(...new Map(all.map((one) => [one.owner, one])).values());
  }
  const { answers, failed } = await askEach(ABOUT_KEPT, { kind: 'oldSecrets', ...revocation });
  troubles.push(...failed.values());
  const reports = answers.flat();
  for (const { name, group } of ports.cluster.machine.state(namespacesModule).list()) {
    const found = reports.find((report) => report.group === group)?.oldSecrets;
    if (found === undefined) troubles.push(`the namespace ${name} is not ready`);
    else secrets.push(...found.map((one) => ({ ...one, owner: `${one.owner} in namespace ${name}` })));
  }
  return { secrets, troubles };
}
