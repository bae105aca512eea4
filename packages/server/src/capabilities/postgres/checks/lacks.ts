/**
 * Decides what a member's lacks mean. They count against it only if another voter has proven one of them, and lacks nothing else.
 * That order has no circle, so primaries do not go round. What every member lacks stops nothing.
 */
import { degraded, failure, type HealthFinding, warning } from '../../../host/health.ts';
import { MEMBER_NAME } from '../settings/settings.ts';
import type { CheckedVoter } from './check-report.ts';
import { LACKS_MAX } from './limits.ts';
import type { Lack } from './need-trials.ts';

const REMEDIES: Record<Lack['kind'], string> = {
  package:
    'Install it on that machine, or drop what needs it. The member notices within seconds. A library may also need `shared_preload_libraries`.',
  version:
    'Give all machines the same C library and ICU. To move to a new version, update the standbys, then stop and update the primary. Then REINDEX, and run ALTER COLLATION name REFRESH VERSION or ALTER DATABASE name REFRESH COLLATION VERSION.',
  setting: 'Give all members the same `--postgres-settings`.',
  files:
    'Stop the member, remove `groups/postgres/server`, and start it again. If all members have this, restore a backup.',
};

const AFTER_CRASHES =
  'Install it again, with the libraries that it links to. Then restart the member, because it has stopped trying.';

/** Why another voter would serve better. A primary hands over to any fit standby, so all of those must be better. */
export function misfitAmong(
  voters: readonly CheckedVoter[],
  { lacks, role }: { readonly lacks: readonly Lack[]; readonly role: 'standby' | 'primary' },
): string | undefined {
  const advantageOf = ({ needs }: CheckedVoter): Lack | undefined =>
    needs !== undefined &&
    needs.lacks.length < LACKS_MAX.reported &&
    needs.lacks.every((other) => lacks.some(({ key }) => key === other.key))
      ? lacks.find(({ key }) => needs.proven.includes(key))
      : undefined;
  const advantages = voters.filter((voter) => voter.isFit || voter.role === 'primary').map(advantageOf);
  if (role === 'primary' && advantages.includes(undefined)) return undefined;
  const lack = advantages.find((one) => one !== undefined);
  return lack && lackText(lack);
}

/** What all members lack may be a leftover that nobody uses. Versions differ for a while whenever machines are updated. */
export function lackFindings(
  voters: readonly CheckedVoter[],
  { lacks, role }: { readonly lacks: readonly Lack[]; readonly role: 'standby' | 'primary' },
): HealthFinding[] {
  const isGrave = ({ key, kind }: Lack): boolean =>
    kind !== 'version' && voters.some(({ needs }) => needs?.proven.includes(key));
  const shown = lacks
    .toSorted((one, other) => Number(isGrave(other)) - Number(isGrave(one)))
    .slice(0, LACKS_MAX.shown);
  const grave = role === 'primary' ? failure : degraded;
  return shown.map((lack, at) => {
    const more = at === shown.length - 1 && lacks.length > shown.length;
    const rest = more ? ` It lacks ${lacks.length - shown.length} more.` : '';
    return (isGrave(lack) ? grave : warning)(
      `${lackText(lack)}.${rest}`,
      lack.isGivenUp ? AFTER_CRASHES : REMEDIES[lack.kind],
    );
  });
}

function lackText({ what, database, complaint }: Lack): string {
  const place = database.name === MEMBER_NAME ? '' : ` for the database ${database.name}`;
  return `it lacks ${what}${place} (${complaint})`;
}
