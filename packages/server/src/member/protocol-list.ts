/** The wire protocols that a member serves, one line each. The code of a protocol that is not configured is not loaded. */

import type { MemberConfig } from '../config/member-config.ts';
import { etcd } from '../protocols/etcd/etcd.ts';
import type { ProtocolPlugin } from '../protocols/protocol.ts';
import { sqs } from '../protocols/sqs/sqs.ts';

export async function wireProtocols(config: MemberConfig): Promise<ProtocolPlugin<MemberConfig>[]> {
  return [
    etcd,
    sqs,
    config.files && (await import('../protocols/file-store/file-store.ts')).fileStore,
    config.consul && (await import('../protocols/consul/consul.ts')).consul,
    config.postgres && (await import('../protocols/postgres/postgres.ts')).postgres,
    config.zookeeper && (await import('../protocols/zookeeper/zookeeper.ts')).zookeeper,
    config.dns && (await import('../protocols/consul/dns/consul-dns.ts')).consulDns,
    config.dashboard && (await import('../protocols/dashboard/dashboard.ts')).dashboard(config.dashboard),
  ].filter((protocol) => protocol !== undefined);
}
