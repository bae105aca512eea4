/** Clusters whose members serve ZooKeeper clients, for tests. */
import type { ZooKeeperSettings } from '../../../src/capabilities/zookeeper/settings/settings.ts';
import { type ClusterOptions, type Ending, TestCluster, type TestMember } from '../../member/test-cluster.ts';

export const TEST_SETTINGS: ZooKeeperSettings = {
  listenUrls: ['http://127.0.0.1:0'],
  tickTimeMs: 500,
  minSessionTimeoutMs: 1_000,
  maxSessionTimeoutMs: 60_000,
  frameBytesMax: 0xfffff,
  connectionsPerAddressMax: Number.POSITIVE_INFINITY,
  extendedTypes: true,
  enforcesQuotas: true,
  reconfigEnabled: false,
  linearizableReads: false,
  skipsAcl: false,
  readOnlyMode: false,
  requiredSchemes: [],
  allowedWords: 'all',
  digestAlgorithm: 'sha1',
  superDigest: undefined,
  x509SuperUser: undefined,
  saslPasswords: new Map(),
  saslSuperUsers: [],
  allowsFailedLogins: false,
  requiresLogin: false,
};

export function servedCluster(
  ending: Ending,
  settings: Partial<ZooKeeperSettings> = {},
  options: ClusterOptions = {},
): Promise<TestCluster> {
  // A new cluster has sessions after an election timeout.
  const sizes = { size: 1, electionTimeoutMs: 600 };
  return TestCluster.started(ending, { ...sizes, ...options, zookeeper: { ...TEST_SETTINGS, ...settings } });
}

export function zookeeperPort(member: TestMember | undefined): number {
  return member!.ports['zookeeper']![0]!;
}
