/** What a member's log gets of PostgreSQL's. The reports are as PostgreSQL 15 writes them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '@synod/network/test/until.ts';
import { ServerLog } from '../../../src/capabilities/postgres/server/server-log.ts';

const PREFIX = '[7] app@passwords from [local] ';

function logged(...parts: string[]): string[] {
  const lines: string[] = [];
  const log = new ServerLog((line) => lines.push(line.replace(PREFIX, '')));
  for (const part of parts)
    for (const line of (PREFIX + part.replaceAll('\n', '\n\t')).split('\n')) log.print(line);
  log.flush();
  return lines;
}

test('a statement is cut where a password could begin', () => {
  for (const [statement, shown] of [
    ["create role shop login password 's3cret'", 'create role shop login password ***'],
    ["ALTER USER \"Shop\" ENCRYPTED PASSWORD'it's s3cret'", 'ALTER USER "Shop" ENCRYPTED PASSWORD***'],
    ['alter role shop password s3cret', 'alter role shop password ***'],
    ["alter role shop pasword E's3cret'", 'alter role shop pasword ***'],
    ['create user shop identified by "s3cret"', 'create user shop identified ***'],
    ["alter role shop\npassword\n'one\ns3cret'", 'alter role shop\n\tpassword\n***'],
    ['select dblink_connect($é$password = s3cret$é$)', 'select dblink_connect(***'],
    ["select dblink_connect('postgres://u:s3cret@db/x')", 'select dblink_connect(***'],
    [
      "create subscription s connection 'password=s3cret' publication p",
      'create subscription s connection ***',
    ],
    [
      "create user mapping for a server b options (password 's3cret')",
      'create user mapping for a server b options (password ***',
    ],
    [
      "do $$ declare p text := 's3cret'; begin execute format('alter role a password %L', p); end $$",
      'do ***',
    ],
    [
      "insert into people (name, password) values ('a', 's3cret')",
      'insert into people (name, password) values (***',
    ],
    [
      "insert into people (password, name) values ('s3cret', 'a')",
      'insert into people (password, name) values (***',
    ],
    [
      "select 1 from people where hash = crypt('s3cret', hash)",
      'select 1 from people where hash = crypt(***',
    ],
    ["update people set password_confirmation = 's3cret'", 'update people set password_confirmation = ***'],
    ["select sign_in(password_text => 's3cret')", 'select sign_in(password_text => ***'],
    ["select set_password('s3cret')", 'select set_password(***'],
    [`select f('{"password": "s3cret"}')`, 'select f(***'],
  ])
    for (const label of ['STATEMENT:  ', 'LOG:  duration: 9.1 ms  statement: '])
      assert.equal(logged(label + statement).join('\n'), label + shown);
});

test('the other parts of a report lose the password too', () => {
  for (const parts of [
    [
      `ERROR:  syntax error at or near "'s3"cret'" at character 24`,
      `STATEMENT:  alter role shop pasword 's3"cret'`,
    ],
    [
      'ERROR:  syntax error at or near "s3cret" at character 24',
      'STATEMENT:  alter role shop password s3cret',
    ],
    [
      'ERROR:  invalid connection string syntax: missing "=" after "s3cret" in connection info string\n',
      "STATEMENT:  create subscription s connection 'password=my s3cret'",
    ],
    [
      'ERROR:  role "a" does not exist',
      `CONTEXT:  SQL statement "alter role a password 's3cret'"\nPL/pgSQL function f()`,
    ],
    ['ERROR:  syntax error at end of input', "QUERY:  alter role a password 's3cret' valid"],
    ['LOG:  execute <unnamed>: update people set password = $1', "DETAIL:  parameters: $1 = 's3cret'"],
    [
      'ERROR:  null value in column "name"',
      'DETAIL:  Failing row contains (null, s3cret).',
      'STATEMENT:  insert into people (password) values ($1)',
    ],
    ['LOG:  parameter "a.b" changed to "host=db password=s3cret"'],
  ])
    assert.doesNotMatch(logged(...parts).join('\n'), /s3|cret/);
});

test('other reports stay whole, also next to one with a password', () => {
  const others = [
    'ERROR:  syntax error at or near "form" at character 12',
    "STATEMENT:  select 'a' form t where b = $$c$$",
    'FATAL:  password authentication failed for user "shop"',
    'ERROR:  column "pasword" does not exist',
    'STATEMENT:  select pasword from people where password=$1 and a in ($2,$3)',
    `LOG:  statement: select "people"."password", "name" from people where mail = 'ann@shop'`,
    "LOG:  statement: select password from people where mail = 'ann@shop'",
    'ERROR:  duplicate key value violates unique constraint "people_mail"',
    'DETAIL:  Key (mail)=(ann@shop) already exists.',
    "STATEMENT:  insert into people (mail, password_hash, password_changed_at) values ('ann@shop', $1, $2)",
    'ERROR:  role "shop" already exists',
  ];
  assert.deepEqual(logged(...others, "STATEMENT:  create role shop password 'x'").slice(0, -1), others);
});

test('the last report is printed without a further line, and a late piece of it is hidden', async () => {
  const lines: string[] = [];
  const log = new ServerLog((line) => lines.push(line));
  log.print('STATEMENT:  alter role shop');
  await until(() => lines.length > 0);
  log.print("\tpassword 's3cret'");
  assert.deepEqual(lines, ['STATEMENT:  alter role shop', '\t***']);
});

test('a long statement is passed on while it arrives, and stays whole unless it has a password', () => {
  const rows = Array<string>(20_000).fill("\t('http://shop:80/a','ann@shop'),");
  const lines: string[] = [];
  const log = new ServerLog((line) => lines.push(line));
  for (const line of ['STATEMENT:  insert into t values', ...rows]) log.print(line);
  assert.ok(lines.length > 15_000);
  log.flush();
  log.print('\t(1)');
  log.flush();
  assert.deepEqual(lines.slice(1), [...rows, '\t(1)']);
  const values = "('s3cret'),\n".repeat(20_000);
  assert.doesNotMatch(logged(`STATEMENT:  insert into t (password) values ${values}`).join(), /s3cret/);
});
