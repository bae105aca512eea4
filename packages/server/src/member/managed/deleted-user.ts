/** Asks the capabilities that have accounts of their own to end the login of a deleted user now. They do so without this call too. */
import { isUnserved } from '../../host/member-calls.ts';
import { type LoginEnd, loginEndQuestion } from '../../host/old-secrets.ts';
import type { ClusterParts } from './cluster-calls.ts';
import { capabilitiesIn } from './cluster-settings.ts';

export interface AccountEnd {
  readonly capability: string;
  readonly outcome: LoginEnd;
  /** The names of the members that are down, or run an earlier release. */
  readonly skipped: readonly string[];
}

/** The first that a member answers counts. */
const OUTCOMES = ['waiting', 'ended', 'chosen', 'none'] as const;

export async function endAccounts(
  { capabilities, ports, home }: ClusterParts,
  user: string,
): Promise<{ accounts: AccountEnd[] }> {
  const members = ports.cluster.machine.directory.list();
  const endIn = async (capability: string): Promise<AccountEnd> => {
    const asked = loginEndQuestion(capability);
    const ask = async (id: string): Promise<LoginEnd> =>
      ports.reaches(id)
        ? await ports.members
            .ask(id, asked, user)
            .catch((error) => (isUnserved(error, asked) ? 'down' : 'waiting'))
        : 'down';
    const ends = await Promise.all(members.map(({ id }) => ask(id)));
    return {
      capability,
      outcome: OUTCOMES.find((end) => ends.includes(end)) ?? 'waiting',
      skipped: members.flatMap(({ id, name }, at) => (ends[at] === 'down' ? name || id : [])),
    };
  };
  const on = capabilitiesIn(capabilities, home.record.setup.settings);
  return {
    accounts: await Promise.all(on.flatMap(({ name, managed }) => (managed?.logins ? endIn(name) : []))),
  };
}
