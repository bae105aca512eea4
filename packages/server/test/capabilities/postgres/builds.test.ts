/** Which build of PostgreSQL a member takes, and what it says about builds that differ. The builds here are scripts. */
import assert from 'node:assert/strict';
import { chmodSync, mkdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { directoryConcerns } from '@synod/runtime/storage/directory-concerns.ts';
import { scratchDirectory } from '@synod/runtime/test/scratch-directory.ts';
import { buildFindings, faultOf, PLATFORM } from '../../../src/capabilities/postgres/server/builds.ts';
import { findPrograms } from '../../../src/capabilities/postgres/server/programs.ts';
import { ServerDirectory } from '../../../src/capabilities/postgres/server/server-directory.ts';
import { binDirectoryOfCommand } from '../../../src/capabilities/postgres/settings/settings.ts';

const ANY = { binDirectory: undefined, systemUser: undefined };
const LZ4 = 'LZ4_compress_default';

/** Puts a build into PATH. Its version is later than all that a machine can have. */
function install(context: TestContext, major: number, symbols = ''): string {
  const root = scratchDirectory(context);
  const [bin, extensions] = [join(root, 'bin'), join(root, 'share/postgresql/extension')];
  chmodSync(root, 0o755);
  for (const directory of [bin, extensions]) mkdirSync(directory, { recursive: true });
  for (const name of ['postgres', 'initdb'])
    writeFileSync(join(bin, name), `#!/bin/sh\n# ${symbols}\necho "postgres (PostgreSQL) ${major}.1"`, {
      mode: 0o755,
    });
  for (const name of ['vector.control', 'vector--1.0.sql']) writeFileSync(join(extensions, name), '');
  process.env['PATH'] += `:${bin}`;
  return bin;
}

test('takes the latest PostgreSQL of the machine that can read the database', async (context) => {
  const [plain, rich, latest] = [
    install(context, 98),
    install(context, 98, `${LZ4} ucol_open_72`),
    install(context, 99),
  ];
  const database = { major: 98, platform: PLATFORM, features: [] };
  assert.equal((await findPrograms(ANY)).directory, latest);
  assert.equal((await findPrograms(ANY, database)).directory, plain);
  assert.partialDeepStrictEqual(await findPrograms(ANY, { ...database, features: ['lz4'] }), {
    directory: rich,
    features: ['icu', 'lz4'],
    extras: ['ICU 72', 'vector'],
  });
  await assert.rejects(
    findPrograms(ANY, { ...database, major: 97 }),
    /needs PostgreSQL 97 on .*--postgres-bin/,
  );
});

test('refuses a build that lacks a feature of the founder’s, and takes it for a database of an earlier release', async (context) => {
  const choice = { ...ANY, binDirectory: install(context, 98, LZ4) };
  const database = { major: 98, platform: PLATFORM };
  await assert.rejects(
    findPrograms(choice, { ...database, features: ['lz4', 'zstd'] }),
    /98 with zstd, which the build in/,
  );
  assert.equal((await findPrograms(choice, database)).directory, choice.binDirectory);
});

test('a member that joins changes to the build that the database needs', async (context) => {
  const needed = install(context, 96);
  install(context, 99);
  const directory = new ServerDirectory(scratchDirectory(context), await findPrograms(ANY));
  context.after(() => directory.close());
  await directory.fit({ major: 96, platform: PLATFORM, features: [] }, ANY);
  assert.equal(directory.programs.directory, needed);
});

test('warns of PostgreSQL 19.0 and its previews, and of no other release', () => {
  const versions = ['18.7', '19beta2', '19rc1', '19.0', '19.1', '19.10', '20beta1'];
  assert.deepEqual(versions.filter(faultOf), ['19beta2', '19rc1', '19.0']);
});

test('health fails if a member cannot read what the primary may write, and warns of other differences', () => {
  const members = [
    { name: 'a', build: { features: ['lz4'], extras: ['vector'] } },
    { name: 'b', build: { features: [], extras: ['vector'] } },
    { name: 'c', build: { features: ['lz4'], extras: [] } },
    { name: 'earlier' },
  ];
  const found = (primary: string) =>
    buildFindings(members, primary).map((one) => Object.values(one).join(' '));
  assert.equal(found('a').length, 2);
  assert.match(found('a')[0]!, /degraded.*b lacks lz4, and may not read what a writes/);
  assert.match(found('a')[1]!, /warning.*c lacks what other members have: vector/);
  assert.match(found('b')[0]!, /warning.*b lacks what other members have: lz4/);
});

test('a command takes the programs of ETCD_POSTGRES_BIN, unless its flag names others', () => {
  const variables = { ETCD_POSTGRES_BIN: '/new/bin:/old/bin' };
  for (const none of ['', undefined])
    assert.equal(binDirectoryOfCommand(none, variables), '/new/bin:/old/bin');
  assert.equal(binDirectoryOfCommand('/own/bin', variables), '/own/bin');
  assert.equal(binDirectoryOfCommand('', {}), undefined);
});

test('the modes that Kubernetes gives a volume cause no warning, and PostgreSQL gets its own back', (context) => {
  const directory = new ServerDirectory(scratchDirectory(context));
  const paths = [directory.data, join(directory.path, 'run')];
  for (const path of paths) {
    mkdirSync(path);
    chmodSync(path, 0o2770);
  }
  assert.doesNotMatch(directoryConcerns('data', directory.data).join(), /permission/);
  directory.open(directory.programs);
  directory.close();
  for (const path of paths) assert.equal(statSync(path).mode & 0o777, 0o700);
});
