/** The members of a recording. They run in one process, and each has a directory that stands for its disk. */

import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ProtocolName } from '@synod/consensus';
import type { Log } from '../../runtime/src/log/log.ts';
import { CAPABILITIES } from '../../server/src/capabilities/list.ts';
import type { MemberConfig } from '../../server/src/host/member-config.ts';
import type { RunningMember } from '../../server/src/member/running-member.ts';
import { startMember } from '../../server/src/member/start-member.ts';
import { accepted } from '../../server/test/config/read.ts';
import { CallFailed, EtcdClient } from '../../server/test/member/etcd-client.ts';

export interface Setting {
  readonly directory: string;
  readonly protocol: ProtocolName;
  readonly size: number;
  readonly hasJournalDirectory: boolean;
}

const GRPC_UNAVAILABLE = 14;
export const RETRY_MS = 20;
export const TUNING = { journalSegmentBytes: 8192 };
export const NO_LOG: Log = { debug() {}, info() {}, warn() {}, error() {} };

export class Member {
  readonly config: MemberConfig;
  readonly disk: string;
  private life: { readonly running: RunningMember; readonly client: EtcdClient } | undefined;

  constructor(config: MemberConfig, disk: string) {
    this.config = config;
    this.disk = disk;
  }

  get client(): EtcdClient {
    return this.life!.client;
  }

  async start(): Promise<void> {
    const running = await startMember(CAPABILITIES, this.config, NO_LOG, TUNING);
    this.life = { running, client: new EtcdClient(running.clientPorts[0]!) };
    const failure = await Promise.race([running.ready, running.failed]);
    if (failure !== undefined) throw new Error(failure);
  }

  async stop(): Promise<void> {
    this.life?.client.close();
    await this.life?.running.stop();
    this.life = undefined;
  }
}

export function membersOf({ directory, protocol, size, hasJournalDirectory }: Setting): Member[] {
  const names = Array.from({ length: size }, (_, place) => `m${place + 1}`);
  // The addresses of peers are in the images, so they must still be free when an image is started.
  const peerUrl = (name: string): string => `unix://${join(directory, name)}.peer`;
  return names.map((name) => {
    const disk = join(directory, name);
    const config = accepted([
      ...['--name', name, '--consensus', protocol, '--data-dir', join(disk, 'data')],
      ...(hasJournalDirectory ? ['--wal-dir', join(disk, 'wal')] : []),
      ...['--listen-peer-urls', peerUrl(name), '--initial-advertise-peer-urls', peerUrl(name)],
      ...['--initial-cluster', names.map((one) => `${one}=${peerUrl(one)}`).join()],
      '--auto-repair=false',
      ...['--heartbeat-interval', '50', '--election-timeout', '500', '--snapshot-count', '12'],
    ]);
    return new Member({ ...config, listenClientUrls: ['http://127.0.0.1:0'] }, disk);
  });
}

/** Repeats a call during elections. */
export async function untilAvailable<Answer>(call: () => Promise<Answer>): Promise<Answer> {
  for (; ; await sleep(RETRY_MS)) {
    const answer = await call().catch(ignoreUnavailable);
    if (answer !== undefined) return answer;
  }
}

export function ignoreUnavailable(error: unknown): undefined {
  if (!(error instanceof CallFailed && error.code === GRPC_UNAVAILABLE)) throw error;
}
