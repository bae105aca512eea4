/**
 * The port of all groups of this process that listen at one address. A connection to a named group begins with that name. Any other
 * connection is for the machine without `group`, so that machine's wire is that of a server member.
 */
import type { Socket } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { addressOf } from '@synod/network/sockets/socket-url.ts';
import type { ListeningPorts } from '@synod/network/tls/listening-ports.ts';
import type { TlsConfig } from '@synod/network/tls/tls-config.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import { RefusalLog } from '@synod/runtime/log/refusal-log.ts';
import type { MetricFamilies } from '@synod/runtime/metrics/families.ts';
import { cannotListen } from '@synod/runtime/start/cannot-listen.ts';
import { StartFailure } from '@synod/runtime/start/start-failure.ts';
import { TENANT_PREFACE } from '@synod/runtime/transport/dial-peer.ts';
import { peerPorts } from '@synod/runtime/transport/incoming-links.ts';
import { TRANSPORT_TIMING } from '@synod/runtime/transport/limits.ts';
import type { PeerTransport } from '@synod/runtime/transport/peer-transport.ts';
import { GROUP_NAME_LENGTH_MAX, type ReplicationConfig } from './replication-options.ts';

/** A group's share of a port. */
export interface Tenancy {
  readonly log: Log;
  /** Set by the member while it takes part. Without it, connections are closed, and peers try again. */
  member?: (Pick<PeerTransport, 'accept'> & { addMetrics(page: MetricFamilies): void }) | undefined;
  /** All tenancies of the port, this one included. */
  neighbours(): Tenancy[];
  /** Call it once, after the member's connections are closed. The last one closes the port. */
  leave(): Promise<void>;
}

/** By the address that they listen at. */
const ports = new Map<string, SharedPort>();

/** @throws StartFailure or CertificateFailure (as a rejection) */
export async function sharePort(config: ReplicationConfig): Promise<Tenancy> {
  const { listenUrl, peerTls } = config;
  while (ports.get(listenUrl)?.closing !== undefined) await ports.get(listenUrl)!.closing;
  const port = ports.get(listenUrl) ?? new SharedPort(listenUrl, peerTls);
  ports.set(listenUrl, port);
  const tenancy = port.admit(config);
  try {
    await port.opened;
    return tenancy;
  } catch (error) {
    await tenancy.leave();
    const { code } = error as NodeJS.ErrnoException;
    if (code !== 'EADDRNOTAVAIL' && code !== 'ENOTFOUND' && code !== 'EAI_AGAIN')
      cannotListen('peers', [listenUrl], error);
    throw new StartFailure(
      `cannot listen for peers on ${listenUrl}: this machine has no such address. Give one that it has as \`listen\`, for example '${listenUrl.replace(/\/\/.*:/, '//0.0.0.0:')}'.`,
    );
  }
}

class SharedPort {
  readonly opened: Promise<void>;
  closing: Promise<void> | undefined;
  private readonly url: string;
  private readonly tls: TlsConfig | undefined;
  private readonly listening: ListeningPorts;
  /** By the name of the group. */
  private readonly tenancies = new Map<string | undefined, Tenancy>();
  /** Connections that no group has taken. */
  private readonly unrouted = new Set<Socket>();
  private readonly refusals = this.refusalLog('warn');
  /** A group that is not open yet is no fault. */
  private readonly absences = this.refusalLog('info');

  constructor(url: string, tls: TlsConfig | undefined) {
    this.url = url;
    this.tls = tls;
    this.listening = peerPorts({
      tls,
      refused: (source, refusal) => this.refusals.report(source, refusal),
      accept: (socket, proved) => this.route(socket, proved),
    });
    this.opened = this.listening.open([addressOf(url)]);
  }

  admit({ tenant, peerTls, log }: ReplicationConfig): Tenancy {
    if (this.tenancies.has(tenant))
      throw new StartFailure(
        `the address for peers is taken (${this.url}). Stop what listens there in this process, or give each machine its own \`group\`.`,
      );
    if (!isDeepStrictEqual(peerTls, this.tls))
      throw new StartFailure(
        `another group listens at ${this.url} with other certificates. Give all groups of a port the same \`tls\`.`,
      );
    const tenancy: Tenancy = {
      log,
      neighbours: () => [...this.tenancies.values()],
      leave: async () => {
        this.tenancies.delete(tenant);
        if (this.tenancies.size === 0) this.closing = this.close();
        await this.closing;
      },
    };
    this.tenancies.set(tenant, tenancy);
    return tenancy;
  }

  private async close(): Promise<void> {
    for (const socket of this.unrouted) socket.destroy();
    await this.listening.close();
    ports.delete(this.url);
  }

  private route(socket: Socket, proved: () => void): void {
    const close = (): void => void socket.destroy();
    const late = setTimeout(close, TRANSPORT_TIMING.handshakeTimeoutMs);
    const forget = (): void => {
      clearTimeout(late);
      this.unrouted.delete(socket);
    };
    let bytes = Buffer.alloc(0);
    const read = (chunk: Buffer): void => {
      bytes = Buffer.concat([bytes, chunk]);
      const preface = prefaceOf(bytes);
      if (preface === undefined) return;
      socket.off('data', read);
      const member = this.tenancies.get(preface.tenant)?.member;
      if (member === undefined) this.turnAway(socket, preface.tenant);
      else {
        forget();
        socket.pause().unshift(bytes.subarray(preface.length));
        member.accept(socket.resume(), proved);
      }
    };
    this.unrouted.add(socket);
    socket.on('error', close).once('close', forget).on('data', read);
  }

  /** Gives no answer, because a peer takes a refusal for lasting. A reset would look like a failure of TLS. */
  private turnAway(socket: Socket, tenant: string | undefined): void {
    const wanted =
      tenant === undefined ? 'the machine without a group' : `the group ${JSON.stringify(tenant)}`;
    if (!this.tenancies.has(tenant))
      this.absences.report(socket.remoteAddress ?? 'unknown', {
        kind: tenant === undefined ? 'noMachine' : 'noGroup',
        reason: `a peer asked for ${wanted}, which is not open here`,
      });
    socket.end();
  }

  private refusalLog(level: keyof Log): RefusalLog {
    return new RefusalLog({
      intervalMs: TRANSPORT_TIMING.refusalLogIntervalMs,
      nowMs: () => performance.now(),
      write: (peer, reason) => this.tenancies.values().next().value?.log[level](reason, { peer }),
    });
  }
}

const PREFACE_BYTES_MAX = TENANT_PREFACE.length + GROUP_NAME_LENGTH_MAX + 1;

/** Undefined if more bytes are needed. The length is 0 if the bytes begin with anything else. */
function prefaceOf(bytes: Buffer): { readonly tenant?: string; readonly length: number } | undefined {
  const text = bytes.toString('latin1', 0, PREFACE_BYTES_MAX);
  if (!TENANT_PREFACE.startsWith(text.slice(0, TENANT_PREFACE.length))) return { length: 0 };
  const end = text.indexOf('\n');
  if (end >= 0) return { tenant: text.slice(TENANT_PREFACE.length, end), length: end + 1 };
  return text.length < PREFACE_BYTES_MAX ? undefined : { length: 0 };
}
