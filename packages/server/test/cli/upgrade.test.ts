/** How `synod upgrade` edits units, and judges a member. The drills `way-back` and `bad-release` run the whole commands. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { HealthFinding, HealthVerdict } from '@synod/dashboard/glance/verdict.ts';
import { SystemdUnit } from '../../src/cli/upgrade/systemd-unit.ts';
import { lossOf } from '../../src/cli/upgrade/upgraded-member.ts';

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
