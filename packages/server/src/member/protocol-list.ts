/** The wire protocols that a member serves, one line each. The code of a protocol that is not configured is not loaded. */

import { etcd } from '../capabilities/keys/etcd.ts';
import { sqs } from '../capabilities/queues/sqs.ts';
import type { MemberConfig } from '../config/member-config.ts';
import type { ProtocolPlugin } from '../host/protocol.ts';

export async function wireProtocols(config: MemberConfig): Promise<ProtocolPlugin<MemberConfig>[]> {
  return [
    etcd,
    sqs,
    config.files && (await import('../capabilities/files/file-store.ts')).fileStore,
    config.consul && (await import('../capabilities/consul/consul.ts')).consul,
    config.postgres && (await import('../capabilities/postgres/postgres.ts')).postgres,
    config.zookeeper && (await import('../capabilities/zookeeper/zookeeper.ts')).zookeeper,
    config.dns && (await import('../capabilities/consul/dns/consul-dns.ts')).consulDns,
    config.dashboard && (await import('../dashboard/dashboard.ts')).dashboard(config.dashboard),
  ].filter((protocol) => protocol !== undefined);
}
