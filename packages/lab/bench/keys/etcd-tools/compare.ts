/** `npm run bench -- --with-etcd-tools`: measures the built package beside etcd 3.7, with etcd's own load generator. */
import { delimiter } from 'node:path';
import { Cluster } from '../../../harness/cluster.ts';
import { buildEtcdPrograms } from '../../../harness/etcd-releases.ts';
import { buildPackage } from '../../../harness/install.ts';
import { GO_PROGRAMS } from '../../../harness/paths.ts';
import { type Target, type TargetName, targetNamed } from '../../../harness/target.ts';
import { type ComparedFigure, Figures } from './figures.ts';
import { type ClusterStep, SCENARIOS } from './scenarios.ts';

export interface ComparisonOptions {
  /** Names in SCENARIOS. */
  readonly scenarios: readonly string[];
  readonly rounds: number;
  readonly directory: string;
}

export class EtcdComparison {
  private readonly figures = new Figures();
  private clusters: (readonly [TargetName, Cluster])[] = [];

  async run({ scenarios, rounds, directory }: ComparisonOptions): Promise<ComparedFigure[]> {
    const targets = buildTargets();
    for (const name of scenarios) {
      process.stderr.write(`Measuring: ${name} …\n`);
      for (const target of targets)
        this.clusters.push([target.name, await Cluster.start({ target, parentDirectory: directory })]);
      await SCENARIOS[name]!({
        once: (step) => this.alternate(step, 1),
        inRounds: (step) => this.alternate(step, rounds),
        together: async (step) => {
          await Promise.all(this.clusters.map(([target, cluster]) => this.runStep(step, target, cluster)));
        },
      });
      await this.end();
    }
    return this.figures.medians();
  }

  /** Removes the clusters that are running. */
  async end(): Promise<void> {
    await Promise.all(this.clusters.splice(0).map(([, cluster]) => cluster.destroy()));
  }

  private async alternate(step: ClusterStep, rounds: number): Promise<void> {
    for (let round = 0; round < rounds; round++)
      for (const [target, cluster] of this.clusters) await this.runStep(step, target, cluster);
  }

  private runStep(step: ClusterStep, target: TargetName, cluster: Cluster): Promise<unknown> {
    return step(cluster, (kind, value) => this.figures.add(target, kind, value));
  }
}

function buildTargets(): Target[] {
  buildEtcdPrograms('etcd', 'etcdctl', 'benchmark');
  process.env['PATH'] = `${GO_PROGRAMS}${delimiter}${process.env['PATH']}`;
  const program = buildPackage();
  const fromPackage = (target: Target): Target => ({
    ...target,
    leadingArguments: target.leadingArguments.with(0, program),
  });
  return [fromPackage(targetNamed('synod')), fromPackage(targetNamed('synod-paxos')), targetNamed('etcd')];
}
