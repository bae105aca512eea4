/** How `synod upgrade` edits units, and judges a member. The drills `way-back` and `bad-release` run the whole commands. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { versionOfRelease } from '@synod/dashboard/glance/upgrade.ts';
import type { HealthFinding, HealthVerdict } from '@synod/dashboard/glance/verdict.ts';
import { releaseVersion } from '../../src/base/release/release-version.ts';
import { ReleaseSwitch } from '../../src/cli/upgrade/release-switch.ts';
import { isSameProgram, SystemdUnit } from '../../src/cli/upgrade/systemd-unit.ts';
import { stateSentences } from '../../src/cli/upgrade/trial-commands.ts';
import { lossOf, type UpgradedMember } from '../../src/cli/upgrade/upgraded-member.ts';
import { run } from './synod-process.ts';

const NEW = ['/usr/bin/node', '/opt/100% new$/synod.js'];
const NEW_TEXT = '/usr/bin/node "/opt/100%% new$$/synod.js"';
const { PATH } = process.env;
const onLinux = { skip: process.platform !== 'linux' };

/** Its `systemctl` does nothing. */
function directoryWith(t: TestContext, files: Record<string, string>): string {
  const directory = mkdtempSync(join(tmpdir(), 'synod-units-'));
  t.after(() => {
    process.env['PATH'] = PATH;
    rmSync(directory, { recursive: true });
  });
  process.env['PATH'] = directory;
  mkdirSync(join(directory, 'synod.service.d'));
  writeFileSync(join(directory, 'systemctl'), '#!/bin/sh\n', { mode: 0o755 });
  for (const [name, text] of Object.entries(files))
    writeFileSync(join(directory, name), text, { mode: 0o640 });
  return directory;
}

test('a switch changes only the program of a unit, and can be taken back', onLinux, async (t) => {
  const shipped = readFileSync(new URL('../../../../deploy/systemd/synod.service', import.meta.url), 'utf8');
  for (const text of [shipped, shipped.replaceAll('\n', '\r\n')]) {
    const directory = directoryWith(t, { 'synod.service': text });
    const open = () => SystemdUnit.open(directory, 'synod.service')!;
    const old = open().program;
    await open().restartWith(NEW, old);
    assert.deepEqual([open().program, open().former], [NEW, old]);
    await open().restartWith(old, undefined);
    assert.equal(readFileSync(join(directory, 'synod.service'), 'utf8'), text);
    assert.equal(statSync(join(directory, 'synod.service')).mode & 0o777, 0o640);
  }
});

test('the command of `systemctl edit` counts, with continued lines and a reload', onLinux, async (t) => {
  const override = (program: string) =>
    `[Service]\nExecStart=\nExecStart=${program} \\\n  agent \\\n  --data-dir "/srv/my data"\nExecReload=${program} agent --validate\n`;
  const directory = directoryWith(t, {
    'synod.service': 'ExecStart=/usr/bin/node /opt/unused/synod.js join\n',
    'synod.service.d/override.conf': override('/usr/local/bin/synod'),
  });
  const unit = SystemdUnit.open(directory, 'synod.service')!;
  assert.deepEqual([unit.program, unit.dataDirectory], [['/usr/local/bin/synod'], '/srv/my data']);
  await unit.restartWith(NEW, undefined);
  assert.equal(readFileSync(join(directory, 'synod.service.d/override.conf'), 'utf8'), override(NEW_TEXT));
});

test('a unit that runs something else is refused', onLinux, (t) => {
  for (const line of ['/usr/bin/docker run synod start', '/usr/local/bin/wrapper.sh start']) {
    const directory = directoryWith(t, { 'synod.service': `ExecStart=${line}\n` });
    assert.throws(() => SystemdUnit.open(directory, 'synod.service'), /runs neither Node nor synod/);
  }
});

/** Its unit runs the given release, and has a note of 0.8. Its `systemctl` refuses every change. */
function runningUnit(t: TestContext, name: string, release: string): string {
  const directory = directoryWith(t, {
    'now.js': `console.log('{"synod":"${release}"}')`,
    'former.js': `console.log('{"synod":"0.8.0"}')`,
    systemctl: '#!/bin/sh\n[ "$1" = show ] && echo SubState=running\n',
  });
  const program = (file: string) => `${process.execPath} ${join(directory, file)}`;
  writeFileSync(
    join(directory, name),
    `# \`synod upgrade rollback\` goes to: ${program('former.js')}\nExecStart=${program('now.js')} join\n`,
  );
  return directory;
}

test('a rollback follows the note only where the upgrade has come', onLinux, async (t) => {
  const rollback = (release: string) =>
    run(t, ['upgrade', 'rollback', `--unit-dir=${runningUnit(t, 'synod-agent.service', release)}`]);
  const { code, stdout } = await rollback('0.9.0');
  assert.match(`${code} ${stdout}`, /^0 The agent runs release 0.9.0 already.*restart synod-agent.service/);
  assert.match((await rollback(releaseVersion())).stderr, /^Restarting .* with release 0.8.0/);
});

test("a rollback to an archive's bin/synod takes the Node of that archive", onLinux, async (t) => {
  const units = runningUnit(t, 'synod-agent.service', releaseVersion());
  const files = {
    'bin/synod': '#!/bin/sh',
    'dist/synod.js': '',
    'node/bin/node': `#!/bin/sh\necho '{"synod":"0.7.0"}'`,
  };
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(join(units, 'old', path, '..'), { recursive: true });
    writeFileSync(join(units, 'old', path), text, { mode: 0o755 });
  }
  const { stderr } = await run(t, [
    'upgrade',
    'rollback',
    `--unit-dir=${units}`,
    `--to=${units}/old/bin/synod`,
  ]);
  assert.match(stderr, /^Restarting .* with release 0.7.0/);
  const { program } = SystemdUnit.open(units, 'synod-agent.service')!;
  assert.deepEqual(program, [`${units}/old/node/bin/node`, `${units}/old/dist/synod.js`]);
  assert.ok(isSameProgram(program, [`${units}/old/bin/synod`]));
});

test('an observer restarts if its program was replaced after its start', onLinux, async (t) => {
  const unit = SystemdUnit.open(runningUnit(t, 'synod.service', '0.13.0'), 'synod.service')!;
  const apply = (version: number) => {
    const verdict = async () => ({ members: [], findings: [], groups: [] });
    const turn = { takeTurn: async () => {}, endTurn: async () => {} };
    const member = {
      name: 'o1',
      firstVerdict: verdict,
      verdict,
      observerVersion: async () => version,
      ...turn,
    };
    const parts = { unit, patienceMs: 0, isForced: false, tell: () => {} };
    return new ReleaseSwitch({ ...parts, member: member as unknown as UpgradedMember }).to(
      unit.program,
      undefined,
    );
  };
  assert.match(await apply(13), /^o1 runs release 0.13.0 already/);
  await assert.rejects(apply(12), /systemctl daemon-reload failed/);
});

test('`finish` and `status` say that no member runs the release of the command', () => {
  const said = (clusterVersion: number) =>
    stateSentences({ upgrade: { clusterVersion, hasWayBack: false } } as HealthVerdict).join(' ');
  const own = versionOfRelease(releaseVersion());
  assert.match(said(own - 1), /No member runs release/);
  assert.doesNotMatch(said(own), /No member runs release/);
});

test('a member has lost what it served before, and nothing that it lacked before', () => {
  const verdict = (problem?: string, voting = ['m1', 'm2', 'm10']) =>
    ({
      findings: problem === undefined ? [] : [{ severity: 'degraded', problem } as HealthFinding],
      groups: [{ name: 'files', voting, voterCount: 3 }],
    }) as unknown as HealthVerdict;
  const [sound, lacking] = [verdict(), verdict('PostgreSQL at m1: no programs.')];
  assert.equal(lossOf('m1', sound, lacking), 'PostgreSQL at m1: no programs.');
  assert.equal(lossOf('m1', lacking, verdict('PostgreSQL at m1 is waiting.')), undefined);
  assert.equal(lossOf('m1', sound, verdict('m10 cannot be reached.', ['m1', 'm2'])), undefined);
  assert.match(lossOf('m1', lacking, verdict(undefined, ['m2', 'm10']))!, /does not vote in group files/);
});
