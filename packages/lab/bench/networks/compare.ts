/** `npm run bench -- --networks`: measures each system under each row, several at a time, and makes the table. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { installEtcdServer } from '../../harness/etcd-releases.ts';
import { UNSHARE } from '../../harness/namespaces.ts';
import { removeData } from '../../harness/remove-data.ts';
import { type Target, targetNamed } from '../../harness/target.ts';
import { ABILITIES, installTools } from '../../nemesis/cluster/abilities.ts';
import { NETWORKS } from '../limits.ts';
import type { Order, Outcome, Puts } from './measure.ts';
import { buildRouter } from './network.ts';
import { ROWS } from './rows.ts';

export const SYSTEMS: Readonly<Record<string, () => Target>> = {
  raft: () => targetNamed('synod'),
  paxos: () => targetNamed('synod-paxos'),
  etcd: () => ({ ...targetNamed('etcd'), command: installEtcdServer('3.7')! }),
};

export interface NetworksPlan {
  readonly rows: readonly string[];
  readonly systems: readonly string[];
  readonly settleSeconds: number;
  readonly seconds: number;
  readonly sideBySide: number;
  readonly congestionControl: string | undefined;
  readonly directory: string;
}

export interface NetworksLine extends Outcome {
  readonly row: string;
  readonly system: string;
}

export class NetworksComparison {
  private readonly children = new Set<ChildProcess>();
  private directory: string | undefined;
  private isEnded = false;

  async run(plan: NetworksPlan): Promise<NetworksLine[]> {
    installTools();
    for (const { isPresent, needs } of [ABILITIES.nftables, ABILITIES.strace])
      if (!isPresent()) throw new Error(`--networks needs Linux with ${needs}. Run it as root.`);
    buildRouter();
    const targets = new Map(plan.systems.map((system) => [system, SYSTEMS[system]!()]));
    this.directory = mkdtempSync(join(plan.directory, 'synod-networks-'));
    const common = {
      directory: this.directory,
      congestionControl: plan.congestionControl,
      settleMs: plan.settleSeconds * 1000,
      durationMs: plan.seconds * 1000,
    };
    const wanted = plan.rows.flatMap((row) => plan.systems.map((system) => ({ row, system })));
    const waiting = wanted.entries();
    const lines: NetworksLine[] = [];
    const work = async (): Promise<void> => {
      for (const [at, { row, system }] of waiting) {
        if (this.isEnded) return;
        process.stderr.write(`${at + 1} of ${wanted.length}: ${row}, ${system}\n`);
        lines[at] = {
          row,
          system,
          ...(await this.measure({ ...common, row, target: targets.get(system)! })),
        };
      }
    };
    await Promise.all(Array.from({ length: plan.sideBySide }, work));
    return lines;
  }

  /** Can be called more than once. */
  async end(): Promise<void> {
    this.isEnded = true;
    await Promise.all([...this.children].map((child) => dismiss(child) ?? once(child, 'exit')));
    if (this.directory === undefined) return;
    if (process.env['SYNOD_INTEROP_KEEP'] === '1') process.stderr.write(`Kept: ${this.directory}\n`);
    else await removeData(this.directory);
    this.directory = undefined;
  }

  private async measure(order: Order): Promise<Outcome> {
    const [command, ...words] = [...UNSHARE, process.execPath, join(import.meta.dirname, 'measure.ts')];
    const child = spawn(command!, [...words, JSON.stringify(order)], {
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    });
    this.children.add(child);
    let outcome: Outcome | undefined;
    child.on('message', (message: Outcome) => {
      outcome = message;
      dismiss(child);
    });
    await once(child, 'exit');
    this.children.delete(child);
    if (outcome === undefined)
      throw new Error(`${order.row}, ${order.target.name} has no result: see the output above.`);
    return outcome;
  }
}

/** The child exits when its channel closes. */
function dismiss(child: ChildProcess): undefined {
  if (child.connected) child.disconnect();
}

export function networksTable(lines: readonly NetworksLine[]): string {
  const share = ({ succeeded, sent }: Puts): string => (sent === 0 ? '' : `${succeeded} of ${sent}`);
  const latency = (ms: number): string =>
    ms > 0.98 * NETWORKS.timeoutMs ? 'failed' : ms.toLocaleString('en-US', { maximumSignificantDigits: 3 });
  const replacement = ({ row, replacedAfterMs: ms }: NetworksLine): string =>
    ROWS[row]!.hasBadLeader ? (ms === undefined ? 'never' : (ms / 1000).toFixed(1)) : '';
  const rows = lines.map((line, at) => [
    line.row === lines[at - 1]?.row ? '' : ROWS[line.row]!.title,
    line.system,
    share(line.small),
    latency(line.p50Ms),
    latency(line.p99Ms),
    share(line.large),
    line.elections,
    line.electionsOnceSettled,
    replacement(line),
  ]);
  return `| | system | small puts | p50, ms | p99, ms | large puts | elections | once settled | leader replaced, s |
|---|---|--:|--:|--:|--:|--:|--:|--:|
${rows.map((cells) => `| ${cells.join(' | ')} |\n`).join('')}`;
}
