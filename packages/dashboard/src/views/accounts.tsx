/** Users, their roles, and what each role permits. */
import type { ShownAccounts, ShownPermission } from '../api/calls.ts';
import { useAnswer } from '../page/live-answer.ts';
import type { ViewProps } from '../page/live-overview.ts';
import { Badge, Card, Empty, Heading, Loaded, Notice } from '../parts/blocks.tsx';
import { type PageColumn, Table } from '../parts/table.tsx';
import { escaped } from '../text/byte-text.ts';

const ACCESS_WORDS = { read: 'read', write: 'write', readWrite: 'read and write' };
const EXTENT_WORDS = {
  key: 'the key',
  prefix: 'keys that begin with',
  range: 'keys from',
  from: 'all keys from',
  all: 'all keys',
};

const USER_COLUMNS: readonly PageColumn<ShownAccounts['users'][number]>[] = [
  { title: 'User', cell: ({ name }) => <strong>{name}</strong> },
  {
    title: 'Signs in with',
    cell: ({ hasPassword }) => (hasPassword ? 'a password' : 'a certificate or token'),
  },
  {
    title: 'Roles',
    kind: 'wide',
    cell: ({ roles }) =>
      roles.map((role) => <Badge tone={role === 'root' ? 'accent' : 'plain'}>{role}</Badge>),
  },
];

const ROLE_COLUMNS: readonly PageColumn<ShownAccounts['roles'][number]>[] = [
  { title: 'Role', cell: ({ name }) => <strong>{name}</strong> },
  {
    title: 'Permits',
    kind: 'wide',
    cell: ({ name, permissions }) => {
      if (name === 'root') return 'everything';
      return permissions.length === 0
        ? 'nothing'
        : permissions.map((permission) => <Permission {...permission} />);
    },
  },
];

export function Accounts({ visit }: ViewProps) {
  return (
    <>
      <Heading title="Users and roles" about="A user may do what one of their roles permits." />
      {visit.user === undefined && (
        <Notice
          tone="warn"
          fact="Authentication is disabled, so every client may do everything."
          advice="`synod auth enable` turns it on, once there is a user root."
        />
      )}
      <Loaded from={useAnswer('accounts', {})}>
        {({ users, roles, isComplete }) => (
          <>
            <Card title="Users">
              {users.length === 0 ? (
                <Empty icon="user" title="No users" hint="`synod user add root` creates the first." />
              ) : (
                <Table rows={users} columns={USER_COLUMNS} />
              )}
            </Card>
            {roles.length > 0 && (
              <Card title="Roles">
                <Table rows={roles} columns={ROLE_COLUMNS} />
              </Card>
            )}
            {!isComplete && <p class="footnote">Only users with the role root see other users and roles.</p>}
          </>
        )}
      </Loaded>
    </>
  );
}

function Permission({ access, extent, from, to }: ShownPermission) {
  return (
    <div>
      {ACCESS_WORDS[access]} <span class="muted">{EXTENT_WORDS[extent]}</span>{' '}
      {extent !== 'all' && <code>{escaped(from)}</code>}
      {extent === 'range' && (
        <>
          <span class="muted"> to before </span>
          <code>{escaped(to)}</code>
        </>
      )}
    </div>
  );
}
