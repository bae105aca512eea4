/** deploy/ with real programs: a member with the manifest's flags and installed PostgreSQL, its hook, the alerts and Grafana's queries. */
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { persistently } from '@synod/network/test/until.ts';
import { parse, parseAllDocuments } from 'yaml';
import { CACHE, ROOT } from '../../harness/paths.ts';

const run = promisify(execFile);
const textOf = (path: string): string => readFileSync(join(ROOT, 'deploy', path), 'utf8');
const MAIN = join(ROOT, 'packages/server/src/main.ts');
const promtool = (...words: string[]) => run(join(CACHE, 'prometheus/usr/bin/promtool'), words);

const QUERIES: string[] = [
  ...parse(textOf('monitoring/alerts.yaml')).groups[0].rules,
  ...JSON.parse(textOf('monitoring/grafana.json')).panels.flatMap(
    ({ targets }: { targets: object[] }) => targets,
  ),
].map(({ expr }) => expr);

test('promtool accepts the alerts and the queries, and the alerts fire when they should', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'synod-deploy-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const rules = QUERIES.map((query, at) => ({
    record: `q${at}`,
    expr: query.replaceAll('$__rate_interval', '1m'),
  }));
  writeFileSync(join(directory, 'rules'), JSON.stringify({ groups: [{ name: 'queries', rules }] }));
  await promtool('check', 'rules', join(ROOT, 'deploy/monitoring/alerts.yaml'), join(directory, 'rules'));
  await promtool('test', 'rules', join(import.meta.dirname, 'alerts-test.yaml'));
});

test('a member of the manifest has every metric that is asked for, and its hook waits while it is needed', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'synod-deploy-'));
  chmodSync(directory, 0o755);
  const documents = parseAllDocuments(textOf('kubernetes/synod.yaml')).map((document) => document.toJS());
  const { args, ports, lifecycle } = documents.at(-1).spec.template.spec.containers[0];
  const numbers: number[] = ports.map(({ containerPort }: { containerPort: number }) => containerPort);
  const free = await freePorts(numbers.length);
  const here = (text: string): string =>
    text
      .replace(/:(\d{4})\b/g, (_, port) => `:${free[numbers.indexOf(Number(port))]}`)
      .replace(/0\.0\.0\.0|\$\(POD_NAME\)\.[^:]+/, '127.0.0.1')
      .replace('$(POD_NAME)', 'synod-0')
      .replace(/\/var\/lib\/synod|\/etc\/synod\/secrets/, directory);
  for (const name of ['access-keys', 'postgres-password'])
    writeFileSync(join(directory, name), 'x'.repeat(32));
  await run(process.execPath, [MAIN, 'postgres', 'install', join(directory, 'postgres')]);
  const flags = [...args.map(here), `--postgres-bin=${directory}/postgres/bin`, '--metrics=extensive'];
  const synod = (...words: string[]) =>
    run(process.execPath, [MAIN, `--endpoints=${here('127.0.0.1:2379')}`, ...words]);
  let stop = async (): Promise<void> => {};
  const start = async (): Promise<void> => {
    const member = spawn(process.execPath, [MAIN, 'start', ...flags], { stdio: 'ignore' });
    const ended = once(member, 'exit');
    stop = async () => {
      member.kill();
      await ended;
    };
    await synod('health', '--wait', '--wait-timeout=90s');
  };
  t.after(async () => {
    await stop();
    rmSync(directory, { recursive: true });
  });
  await start();
  await synod('queue', 'create', 'jobs');
  await synod('put', 'a', 'b');
  const wanted = new Set(QUERIES.flatMap((query) => query.match(/\w+(?=\{)/g)!));
  await persistently(async () => {
    const page = `\nup\n${await (await fetch(here('http://127.0.0.1:2381/metrics'))).text()}`;
    assert.deepEqual(
      [...wanted].filter((name) => !new RegExp(`^${name}\\b`, 'm').test(page)),
      [],
    );
  });
  // The only member is always needed.
  const [, ...hook] = lifecycle.preStop.exec.command.map(here);
  await assert.rejects(run(process.execPath, hook, { timeout: 3_000 }), { killed: true });
  await stop();
  await run(process.execPath, hook, { timeout: 30_000 });
  // Kubernetes may give the group all rights to a volume whenever it mounts it.
  await run('chmod', ['-R', 'g+rwX', join(directory, 'data')]);
  await start();
});
