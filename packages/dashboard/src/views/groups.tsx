/** The replicated logs of the cluster, their hosts, and how far each host is. */

import type { OverviewFacts } from '../api/calls.ts';
import { type GlanceMember, type GlanceReplica, groupNames, replicaOf } from '../glance/glance.ts';
import { EPOCH_TITLES } from '../glance/glance-figures.ts';
import { type GroupList, groupStateText } from '../glance/group-list.ts';
import { useAnswer } from '../page/live-answer.ts';
import type { ViewProps } from '../page/live-overview.ts';
import { Badge, Card, Heading } from '../parts/blocks.tsx';
import { Table } from '../parts/table.tsx';
import { countText } from '../text/quantities.ts';

export function Groups({ overview }: ViewProps) {
  // An observer has no such list.
  const { answer: list } = useAnswer('groups', {});
  if (overview === undefined) return <p class="loading muted">Loading …</p>;
  return (
    <>
      <Heading title="Groups" about="Each group is a replicated log with a leader of its own." />
      {list?.groups.some(({ reason }) => reason !== undefined) && <Hosts {...list} />}
      <Group
        title="Keys, leases and users"
        overview={overview}
        replicaAt={({ id, vitals }) => vitals && { ...vitals, leads: vitals.leader === id }}
      />
      {groupNames(overview.members).map((name) => (
        <Group
          key={name}
          title={name}
          overview={overview}
          hosts={list?.groups.find((group) => group.name === name)?.hosts}
          replicaAt={(member) => replicaOf(member, name)}
        />
      ))}
    </>
  );
}

function Hosts({ groups, next }: GroupList) {
  return (
    <Card title="Hosts">
      <Table
        rows={groups}
        columns={[
          { title: 'Group', cell: ({ name }) => <strong>{name}</strong> },
          { title: 'Copies', kind: 'number', cell: ({ copies }) => `${copies ?? 'all'}` },
          { title: 'Hosts', cell: ({ hosts }) => hosts.join(' ') },
          { title: 'Leader', cell: ({ leader }) => leader ?? <Badge tone="bad">none</Badge> },
          { title: 'Why', kind: 'wide', cell: groupStateText },
        ]}
      />
      {next !== undefined && <p class="muted">Next: {next}</p>}
    </Card>
  );
}

interface GroupProps {
  /** Their names. Undefined: all members. */
  readonly hosts?: readonly string[] | undefined;
  readonly title: string;
  readonly overview: OverviewFacts;
  readonly replicaAt: (member: GlanceMember) => GlanceReplica | undefined;
}

function Group({ title, hosts, overview: { members, consensus }, replicaAt }: GroupProps) {
  const rows = members
    .map((member) => ({ member, replica: replicaAt(member) }))
    .filter(({ member, replica }) => replica !== undefined || (hosts?.includes(member.name) ?? true));
  const committed = Math.max(...rows.map(({ replica }) => replica?.commitIndex ?? 0));
  return (
    <Card title={title}>
      <Table
        isAligned
        rows={rows}
        columns={[
          { title: 'Member', cell: ({ member }) => <strong>{member.name}</strong> },
          { title: 'Role', cell: (row) => <Role {...row} /> },
          { title: EPOCH_TITLES[consensus], kind: 'number', cell: ({ replica }) => countText(replica?.term) },
          { title: 'Committed', kind: 'number', cell: ({ replica }) => countText(replica?.commitIndex) },
          { title: 'Applied', kind: 'number', cell: ({ replica }) => countText(replica?.appliedIndex) },
          {
            title: 'Lag',
            kind: 'number',
            cell: ({ replica }) => countText(replica && committed - replica.appliedIndex),
          },
        ]}
      />
    </Card>
  );
}

function Role({
  member,
  replica,
}: {
  readonly member: GlanceMember;
  readonly replica: GlanceReplica | undefined;
}) {
  if (!member.isReachable) return <Badge tone="bad">unreachable</Badge>;
  if (member.vitals === undefined) return <Badge>not known</Badge>;
  if (replica === undefined) return <Badge tone="warn">not open</Badge>;
  return replica.leads ? <Badge tone="accent">leader</Badge> : <Badge>follower</Badge>;
}
