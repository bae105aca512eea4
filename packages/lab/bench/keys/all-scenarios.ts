/** `npm run bench -- --all`: measures the built package beside each program that it replaces. */
import { buildPackage, fail, isOnPath } from '../../harness/install.ts';
import { type Target, type TargetName, targetNamed } from '../../harness/target.ts';
import { type BenchScenario, Comparison } from '../comparison/compare.ts';
import { files } from '../files/scenario.ts';
import { postgres } from '../postgres/scenario.ts';
import { queues } from '../queues/elasticmq.ts';
import { znodes, zookeeper } from '../zookeeper/scenarios.ts';
import { firstMinute } from './etcd-tools/first-minute.ts';
import { observers } from './etcd-tools/observers.ts';
import { ETCD_SCENARIOS } from './etcd-tools/scenarios.ts';

export const SCENARIOS: Readonly<Record<string, BenchScenario>> = {
  ...ETCD_SCENARIOS,
  'first-minute': firstMinute,
  observers,
  zookeeper,
  znodes,
  queues,
  postgres,
  files,
};

/** The programs of peers that the bench does not install, by scenario. */
const NEEDED: Readonly<Record<string, readonly [program: string, source: string]>> = {
  postgres: ['haproxy', 'Debian: haproxy'],
  files: ['minio', 'conda-forge: minio-server'],
};

export interface ComparisonPlan {
  readonly scenarios: readonly string[];
  readonly picture: string;
  /** The `synod.js` of another build. */
  readonly against: string | undefined;
}

export function prepareComparison({ scenarios, against }: ComparisonPlan, rounds: number): Comparison {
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
  });
}

export function builtAs(name: TargetName, program: string): Target {
  const target = targetNamed(name);
  return { ...target, leadingArguments: target.leadingArguments.with(0, program) };
}
