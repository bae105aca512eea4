/** PostgreSQL's primary and standbys. */
import { diagnose } from '../glance/diagnosis.ts';
import { type GlanceMember, highest, siteOf } from '../glance/glance.ts';
import type { ViewProps } from '../page/live-overview.ts';
import { Badge, Card, Facts, Heading, Notice } from '../parts/blocks.tsx';
import { type PageColumn, Table } from '../parts/table.tsx';
import { bytesText, countText, listText, UNKNOWN } from '../text/quantities.ts';

const COLUMNS: readonly PageColumn<GlanceMember>[] = [
  { title: 'Member', cell: ({ name }) => <strong>{name}</strong> },
  { title: 'Role', cell: (member) => <Role {...member} /> },
  { title: 'Sessions', kind: 'number', cell: ({ vitals }) => countText(vitals?.database?.sessions) },
  { title: 'Replay lag', kind: 'number', cell: ({ vitals }) => bytesText(vitals?.database?.lagBytes) },
  { title: 'Archive', kind: 'number', cell: ({ vitals }) => bytesText(vitals?.database?.archiveBytes) },
  { title: 'Disk free', kind: 'number', cell: ({ vitals }) => bytesText(vitals?.diskBytesFree) },
];

export function Postgres({ overview }: ViewProps) {
  if (overview === undefined) return <p class="loading muted">Loading …</p>;
  const inRole = (role: string): string[] =>
    overview.members.filter(({ vitals }) => vitals?.database?.role === role).map(({ name }) => name);
  return (
    <>
      <Heading title="PostgreSQL" about="Clients reach the primary through any member." />
      {diagnose(overview)
        .filter(({ fact }) => /PostgreSQL|subscription/.test(fact))
        .map((finding) => (
          <Notice {...finding} />
        ))}
      <Facts
        form="tiles"
        of={{
          Primary: listText(inRole('primary')) || UNKNOWN,
          Standbys: inRole('standby').length,
          Takeovers: countText(highest(overview, ({ database }) => database?.takeovers)),
          'Transaction id age': countText(highest(overview, ({ database }) => database?.transactionIdAge)),
          'WAL position': positionText(highest(overview, ({ database }) => database?.walPosition)),
        }}
      />
      <Card>
        <Table
          isAligned
          rows={overview.members.filter((member) => !siteOf(member, overview)?.isWitness)}
          columns={COLUMNS}
        />
      </Card>
      <p class="muted">
        <code>synod postgres</code> opens psql, moves the primary, and takes backups.
      </p>
    </>
  );
}

function Role({ isReachable, vitals }: GlanceMember) {
  const role = vitals?.database?.role ?? 'not known';
  if (!isReachable) return <Badge tone="bad">unreachable</Badge>;
  if (role === 'primary') return <Badge tone="accent">{role}</Badge>;
  return <Badge tone={role === 'standby' ? 'plain' : 'warn'}>{role}</Badge>;
}

/** As PostgreSQL writes it. */
function positionText(position: number | undefined): string {
  if (position === undefined) return UNKNOWN;
  return [Math.floor(position / 2 ** 32), position % 2 ** 32]
    .map((half) => half.toString(16).toUpperCase())
    .join('/');
}
