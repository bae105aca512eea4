/** The real etcd. Go builds it from the modules in `etcd/`, which pin its releases. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { buildGoProgram, unpackDebianProgram } from './install.ts';
import { CACHE, GO_PROGRAMS } from './paths.ts';

/** Oldest first. Synod is compared with the last. */
export const ETCD_RELEASES = ['3.4', '3.5', '3.6', '3.7'] as const;
export type EtcdRelease = (typeof ETCD_RELEASES)[number];

const SOURCES = {
  etcd: 'go.etcd.io/etcd/server/v3',
  etcdctl: 'go.etcd.io/etcd/etcdctl/v3',
  benchmark: 'go.etcd.io/etcd/v3/tools/benchmark',
  'kubernetes-mix': './kubernetes-mix',
};

const moduleOf = (release: EtcdRelease): string => join(import.meta.dirname, 'etcd', release);

/** Builds these programs of etcd 3.7 into GO_PROGRAMS. */
export function buildEtcdPrograms(...names: (keyof typeof SOURCES)[]): void {
  for (const name of names)
    buildGoProgram(join(GO_PROGRAMS, name), { module: moduleOf('3.7'), source: SOURCES[name] });
}

/** Returns the path of this release's server. 3.4 comes from Debian 12, and is undefined on other systems. */
export function installEtcdServer(release: EtcdRelease): string | undefined {
  const directory = release === '3.7' ? GO_PROGRAMS : join(CACHE, `etcd-${release}`);
  if (release === '3.4') {
    const program = unpackDebianProgram(directory, { name: 'etcd', from: 'etcd-server' });
    const version = spawnSync(program, ['--version'], { encoding: 'utf8' }).stdout;
    return version.includes('etcd Version: 3.4.') ? program : undefined;
  }
  const program = join(directory, 'etcd');
  buildGoProgram(program, { module: moduleOf(release), source: SOURCES.etcd });
  return program;
}
