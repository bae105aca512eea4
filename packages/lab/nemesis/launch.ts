/**
 * Starts a run in a process of its own. Where Linux allows it, that process gets its own network, mount and process namespaces.
 * The kernel then removes every member, mount and firewall rule when the process ends, however it ends.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { installBundle } from '../../server/src/capabilities/postgres/commands/install.ts';
import { findPrograms } from '../../server/src/capabilities/postgres/server/programs.ts';
import { UNSHARE } from '../harness/namespaces.ts';
import { installNpmClients } from '../harness/npm-clients.ts';
import { detectAbilities } from './cluster/abilities.ts';
import { reservePorts } from './cluster/machines.ts';
import { PLAN_DEFAULTS, type Plan } from './plan.ts';
import { describeReport, type Report } from './report.ts';
import type { Assignment } from './run.ts';

export async function launch(
  wanted: Omit<Plan, keyof typeof PLAN_DEFAULTS> & Partial<Plan>,
  onLine: (line: string) => void = () => {},
): Promise<Report> {
  installNpmClients('etcd3', 'consul', 'node-zookeeper-client');
  const plan = { ...PLAN_DEFAULTS, ...wanted };
  if (plan.everything) {
    await installBundle();
    // The earlier release would not find the bundle by itself.
    const { directory } = await findPrograms({ binDirectory: 'npm', systemUser: undefined });
    plan.memberFlags = [`--postgres-bin=${directory}`, ...plan.memberFlags];
  }
  // In a user namespace the members would be root, and PostgreSQL would find no other user to run as.
  const mayIsolate = !plan.everything || process.getuid?.() === 0;
  const abilities = detectAbilities().filter(
    (one) => mayIsolate || (one !== 'namespaces' && one !== 'nftables'),
  );
  const ports = await reservePorts();
  const directory = mkdtempSync(join(tmpdir(), `synod-nemesis-${plan.consensus}-`));
  // Members that run as root start PostgreSQL as another user.
  chmodSync(directory, 0o711);
  const record = (line: string): void => appendFileSync(join(directory, 'nemesis.log'), `${line}\n`);
  const { report, isInterrupted } = await runInChild({ plan, directory, abilities, ports }, (line) => {
    record(line);
    onLine(line);
  });
  record(describeReport(plan, report));
  if (plan.keep || !(report.passed || isInterrupted)) return { ...report, directory };
  rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  return report;
}

async function runInChild(
  assignment: Assignment,
  onLine: (line: string) => void,
): Promise<{ report: Report; isInterrupted: boolean }> {
  const [command, ...words] = [
    ...(assignment.abilities.includes('namespaces') ? UNSHARE : []),
    process.execPath,
    join(import.meta.dirname, assignment.plan.autopilot ? 'autopilot/run.ts' : 'run.ts'),
    JSON.stringify(assignment),
  ];
  const child = spawn(command!, words, {
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    env: { ...process.env, TMPDIR: assignment.directory },
  });
  let report: Report | undefined;
  let isInterrupted = false;
  // The child exits when the channel closes, so it also exits if this process is killed.
  const dismiss = (): void => {
    if (child.connected) child.disconnect();
  };
  const interrupt = (): void => {
    isInterrupted = true;
    dismiss();
  };
  child.on('message', (message: string | Report) => {
    if (typeof message === 'string') return onLine(message);
    report ??= message;
    dismiss();
  });
  process.on('SIGINT', interrupt).on('SIGTERM', interrupt);
  const [code, signal] = await once(child, 'exit');
  process.off('SIGINT', interrupt).off('SIGTERM', interrupt);
  const problem = isInterrupted ? 'the run was interrupted' : `the runner crashed (${signal ?? code})`;
  if (isInterrupted || report === undefined)
    report = { passed: false, problems: [problem], faults: {}, events: {} };
  return { report, isInterrupted };
}
