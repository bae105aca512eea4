/** `synod version`. */

import { releaseCommit } from '../base/release/release-commit.ts';
import { releaseVersion } from '../base/release/release-version.ts';
import { ETCD_DEFAULTS } from '../capabilities/keys/calls/limits.ts';

export interface VersionFacts {
  readonly synod: string;
  /** The version of etcd that Synod is compatible with, and reports to clients. */
  readonly etcd: string;
  readonly node: string;
  readonly platform: string;
  readonly commit: string;
}

export function versionFacts(): VersionFacts {
  return {
    synod: releaseVersion(),
    etcd: ETCD_DEFAULTS.serverVersion,
    node: process.versions.node,
    platform: `${process.platform}/${process.arch}`,
    commit: releaseCommit(),
  };
}

export function versionText(): string {
  const { synod, etcd, node, platform, commit } = versionFacts();
  return `synod ${synod}\nserves clients of etcd as ${etcd}\nnode ${node}, ${platform}\ncommit ${commit}\n`;
}
