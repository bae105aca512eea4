/** Listens for clients of S3 and WebDAV in the thread of the file store. */
import { ConnectionBudget, openFilesLimit } from '@synod/network/sockets/connection-budget.ts';
import { HttpListener } from '../../../host/http/http-listener.ts';
import { REFUSAL_LOG_INTERVAL_MS } from '../../../log/limits.ts';
import { RefusalLog } from '../../../log/refusal-log.ts';
import { DoorAdmission } from '../access/admission.ts';
import type { DoorHost, OpenDoors } from '../api/door-api.ts';
import { type Door, DoorExchange } from '../exchange/door-exchange.ts';
import { LifecycleSweeps } from '../s3/rules/lifecycle-sweeps.ts';
import { S3Door } from '../s3/s3-door.ts';
import { WebdavDoor } from '../webdav/webdav-door.ts';
import type { DoorCalls } from './door-calls.ts';
import type { DoorConfig } from './door-config.ts';
import { countRequest, emptyCounts } from './door-metrics.ts';

const REPORT_DELAY_MS = 500;
/** The doors' connections may take this share of the process's file descriptors. Each may have blobs open too. */
const DESCRIPTOR_SHARE = 0.25;

/** Rejects if an address cannot be opened. */
export async function openDoors(host: DoorHost<DoorCalls>, config: DoorConfig): Promise<OpenDoors> {
  const { files } = host;
  const admission = new DoorAdmission((claim) => host.member.account(claim), config);
  const doors = new ListeningDoors(host, config);
  const sweeps = new LifecycleSweeps(host);
  await doors.listen(config.s3Urls, new S3Door({ files, admission, sweeps, settings: config }));
  await doors.listen(
    config.webdavUrls,
    new WebdavDoor({ files, admission, onHiddenName: () => doors.counts.hiddenNames++ }),
  );
  sweeps.start();
  return doors;
}

class ListeningDoors implements OpenDoors {
  readonly ports: Record<string, readonly number[]> = {};
  readonly counts = emptyCounts();
  private readonly host: DoorHost<DoorCalls>;
  private readonly config: DoorConfig;
  private readonly connections: ConnectionBudget;
  private readonly listeners: HttpListener[] = [];
  private readonly openRequests = new Set<Promise<void>>();
  private reportTimer: NodeJS.Timeout | undefined;

  constructor(host: DoorHost<DoorCalls>, config: DoorConfig) {
    this.host = host;
    this.config = config;
    const refusals = new RefusalLog({
      intervalMs: REFUSAL_LOG_INTERVAL_MS,
      nowMs: () => performance.now(),
      write: (address, reason) => this.refused(address, reason),
    });
    this.connections = new ConnectionBudget(
      config.connections,
      (address, reason) => refusals.report(address, { kind: 'limit', reason }),
      () => Math.floor(openFilesLimit() * DESCRIPTOR_SHARE),
    );
  }

  async listen(urls: readonly string[], door: Door): Promise<void> {
    if (urls.length === 0) return;
    const listener = await HttpListener.open({
      urls,
      tls: this.config.tls,
      connections: this.connections,
      defersContinue: true,
      handler: (request, response) => {
        const served = this.serve(door, new DoorExchange(request, response)).finally(() =>
          this.openRequests.delete(served),
        );
        this.openRequests.add(served);
      },
      onTrouble: (error) =>
        this.host.log.warn('could not accept a connection for files', { error: error.message }),
      onRefused: (address, reason) => this.refused(address, reason),
    });
    this.listeners.push(listener);
    this.ports[door.name] = listener.ports;
  }

  async shutDown(): Promise<void> {
    for (const listener of this.listeners) listener.shutDown();
    await Promise.all(this.openRequests);
  }

  private async serve(door: Door, exchange: DoorExchange): Promise<void> {
    const beganMs = performance.now();
    try {
      await door.answer(exchange);
    } catch (error) {
      this.fail(door, exchange, error);
    }
    const labels = {
      door: door.name,
      operation: exchange.operation,
      status: String(exchange.response.statusCode),
    };
    countRequest(this.counts, labels, (performance.now() - beganMs) / 1000);
    this.reportTimer ??= setTimeout(() => {
      this.reportTimer = undefined;
      void this.host.member.counted(this.counts);
    }, REPORT_DELAY_MS);
  }

  private fail(door: Door, exchange: DoorExchange, error: unknown): void {
    const { request, response, operation } = exchange;
    if (response.headersSent) {
      // Only a broken connection tells the client that the answer is incomplete.
      response.destroy();
      response.statusCode = 500;
    } else {
      // Many clients read no answer before they have sent their whole body.
      request.resume();
      door.refuse(exchange, error);
    }
    if (response.statusCode === 500)
      this.host.log.error('a request for files failed', {
        door: door.name,
        operation,
        error: error instanceof Error ? error.stack : String(error),
      });
  }

  private refused(address: string, reason: string): void {
    this.host.log.warn('refused a connection for files', { address, reason });
  }
}
