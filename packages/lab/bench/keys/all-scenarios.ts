/** `npm run bench -- --all`: measures the built package beside each program that it replaces. */
import { resolve } from 'node:path';
import { buildPackage, fail, isOnPath } from '../../harness/install.ts';
import { type Target, type TargetName, targetNamed } from '../../harness/target.ts';
import { backup } from '../backup/scenario.ts';
import { type BenchScenario, Comparison } from '../comparison/compare.ts';
import { files, threeCopies } from '../files/scenario.ts';
import { postgres } from '../postgres/scenario.ts';
import { queues } from '../queues/elasticmq.ts';
import { jobs } from '../queues/jobs.ts';
import { znodes, zookeeper } from '../zookeeper/scenarios.ts';
import { compaction, snapshot } from './etcd-tools/bulk.ts';
import { firstMinute } from './etcd-tools/first-minute.ts';
import { observers } from './etcd-tools/observers.ts';
import { catchUp, smallKeys } from './etcd-tools/recovery.ts';
import { ETCD_SCENARIOS } from './etcd-tools/scenarios.ts';
import { kubernetes, largeKubernetes, secure } from './etcd-tools/secure.ts';

export const SCENARIOS: Readonly<Record<string, BenchScenario>> = {
  secure,
  kubernetes,
  'kubernetes-150000': largeKubernetes,
  'first-minute': firstMinute,
  snapshot,
  compaction,
  'catch-up': catchUp,
  'small-keys': smallKeys,
  backup,
  jobs,
  uploads: threeCopies,
  ...ETCD_SCENARIOS,
  observers,
  zookeeper,
  znodes,
  queues,
  postgres,
  files,
};

/** The programs of peers that the bench does not install, by scenario. */
const NEEDED: Readonly<Record<string, readonly [program: string, source: string]>> = {
  backup: ['restic', 'conda-forge: restic'],
  jobs: ['redis-server', 'conda-forge: redis-server'],
  uploads: ['garage', 'conda-forge: garage'],
  postgres: ['haproxy', 'Debian: haproxy'],
  files: ['minio', 'conda-forge: minio-server'],
};

export interface ComparisonPlan {
  readonly scenarios: readonly string[];
  readonly picture: string;
  /** The `synod.js` of other builds. */
  readonly against: string | undefined;
  readonly before: string | undefined;
}

export function prepareComparison(
  { scenarios, against, before }: ComparisonPlan,
  rounds: number,
): Comparison {
  for (const [name, [program, source]] of Object.entries(NEEDED))
    if (against === undefined && scenarios.includes(name) && !isOnPath(program))
      fail(
        `The scenario ${name} needs ${program} on the path (${source}). Install it, or name other scenarios.`,
      );
  const program = buildPackage();
  return new Comparison({
    rounds,
    raft: builtAs('synod', program),
    paxos: builtAs('synod-paxos', program),
    against: against === undefined ? undefined : builtAs('synod', against),
    before: before === undefined ? undefined : builtAs('synod', before),
  });
}

export function builtAs(name: TargetName, program: string): Target {
  const target = targetNamed(name);
  return { ...target, leadingArguments: target.leadingArguments.with(0, resolve(program)) };
}
