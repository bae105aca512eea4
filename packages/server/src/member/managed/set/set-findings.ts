/** What `synod health` says about a set. All findings are warnings, because the cluster serves without its platform. */
import { existsSync } from 'node:fs';
import type { MemberFacts } from '@synod/coordination';
import type { ClusterSettings } from '@synod/coordination/setup/setup-module.ts';
import { listText } from '@synod/dashboard/text/quantities.ts';
import { type HealthFinding, taskFindings, warning } from '../../../host/health.ts';
import { capabilitiesIn, firstSettings } from '../cluster-settings.ts';
import type { ManagedMemberParts } from '../managed-member.ts';
import type { MemberSet } from './member-set.ts';
import { removedDirectory } from './set-directory.ts';

export interface SetParts extends Pick<ManagedMemberParts, 'home' | 'given'> {
  readonly set: MemberSet;
  /** These settings, and over them the capabilities and live settings of the command line. */
  readonly withOptions: (settings: ClusterSettings) => ClusterSettings;
}

/** @param troubles by task, why it last failed */
export function* ownFindings(
  { home, given }: SetParts,
  troubles: ReadonlyMap<string, string>,
): Generator<HealthFinding> {
  yield* taskFindings(troubles);
  const { consensus } = home.record;
  if ((given.flags.get('consensus')?.text ?? consensus) !== consensus)
    yield warning(
      `It was told another protocol than ${consensus}, which the cluster runs.`,
      `Set --consensus, or the chart’s protocol, to ${consensus}. Only a restore changes the protocol.`,
    );
  const removed = removedDirectory(home.directory);
  if (existsSync(removed))
    yield warning(
      `It keeps the data of a member that was removed without a hand-over, in ${removed}.`,
      'No member uses that directory. Delete it, unless you want to search it for writes that `synod recover` or a forced removal has lost.',
    );
}

/** @param size 0 if it is unknown */
export function* leadersFindings(
  { set, home, given, withOptions }: SetParts,
  members: readonly MemberFacts[],
  size: number,
): Generator<HealthFinding> {
  const numbers = members.flatMap((member) => set.numberOf(member) ?? []);
  const namesOf = (some: number[]): string => listText(some.map((number) => set.nameOf(number)));
  const absent = [...Array(size).keys()].filter((number) => !numbers.includes(number));
  if (absent.length > 0)
    yield warning(
      `Its set lacks ${namesOf(absent)}.`,
      'Start each missing machine. If it runs, its log says what it waits for.',
    );
  const surplus = numbers.filter((number) => size > 0 && number >= size);
  if (surplus.length > 0)
    yield warning(
      `Its set has become too small for ${namesOf(surplus)}.`,
      'Stop each such machine, unless it is stopping already. It then leaves the cluster.',
    );
  const offered = given.sources.capabilities;
  const wanted = capabilitiesIn(offered, withOptions(firstSettings(offered)));
  const closed = capabilitiesIn(offered, home.record.setup.settings).filter((one) => !wanted.includes(one));
  if (set.statefulSet !== undefined && closed.length > 0)
    yield warning(
      `It serves ${listText(closed.map(({ name }) => name))}, for which the Service has no port.`,
      'Add the missing names to the chart’s value `capabilities`, or run `synod disable`.',
    );
}
