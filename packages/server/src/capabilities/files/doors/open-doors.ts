/** Listens for clients of S3 and WebDAV in the thread of the file store. */

import { openFilesLimit } from '@synod/network/sockets/connection-budget.ts';
import type { Admission } from '../../../base/admission/admission.ts';
import { BUSY, WorkRefusal } from '../../../base/admission/work-refusal.ts';
import { outcomeOfHttp, SIGN_IN } from '../../../base/log/audit-entry.ts';
import type { HttpHandler } from '../../../host/http/http-routes.ts';
import { Listeners } from '../../../host/listeners.ts';
import { STS_ACTION } from '../../../services/access-keys/caller-identity.ts';
import { DoorAdmission } from '../access/admission.ts';
import { TlsGuard } from '../access/tls-guard.ts';
import type { DoorHost, OpenDoors } from '../api/door-api.ts';
import { type Door, DoorExchange } from '../exchange/door-exchange.ts';
import { DoorRefusal } from '../exchange/door-refusal.ts';
import { LifecycleSweeps } from '../s3/rules/lifecycle-sweeps.ts';
import { S3Door } from '../s3/s3-door.ts';
import { WebdavDoor } from '../webdav/webdav-door.ts';
import type { DoorCalls } from './door-calls.ts';
import type { DoorConfig } from './door-config.ts';
import { countRequest, emptyCounts } from './door-metrics.ts';

const READING_METHODS = ['GET', 'HEAD', 'OPTIONS', 'PROPFIND'];
const REPORT_DELAY_MS = 500;
/** The doors' connections may take this share of the process's file descriptors. Blobs take only a few: see NodeBlobDisk. */
const DESCRIPTOR_SHARE = 0.25;

const refusalOf = ({ kind, message }: WorkRefusal): DoorRefusal =>
  new DoorRefusal(kind === 'gone' ? 'incompleteBody' : 'busy', `The request was refused: ${message}.`);
/** Made once, because a flood gets it thousands of times a second. */
const SLOW_DOWN = refusalOf(BUSY);

type DoorsHost = DoorHost<DoorCalls> & { readonly admission: Admission };

export function openDoors(host: DoorsHost, config: DoorConfig): OpenDoors {
  return new ListeningDoors(host, config);
}

class ListeningDoors implements OpenDoors {
  private readonly counts = emptyCounts();
  private readonly host: DoorsHost;
  private readonly doors: Readonly<Record<'s3' | 'webdav', readonly [Door, urls: readonly string[]]>>;
  private readonly listeners: Listeners;
  private readonly openRequests = new Set<Promise<void>>();
  private readonly isAudited: boolean;
  private reportTimer: NodeJS.Timeout | undefined;

  constructor(host: DoorsHost, config: DoorConfig) {
    const { files, log } = host;
    const admission = new DoorAdmission((claim) => host.member.account(claim), config);
    const tls = new TlsGuard(files);
    const sweeps = new LifecycleSweeps(host);
    const onHiddenName = (): number => this.counts.hiddenNames++;
    this.host = host;
    this.isAudited = config.isAudited;
    this.doors = {
      s3: [
        new S3Door({ files, admission, tls, sweeps, member: host.member, settings: config }),
        config.s3Urls,
      ],
      webdav: [new WebdavDoor({ files, admission, tls, onHiddenName }), config.webdavUrls],
    };
    this.listeners = new Listeners({
      log,
      tls: config.tls,
      limits: config.connections,
      openFilesMax: () => Math.floor(openFilesLimit() * DESCRIPTOR_SHARE),
    });
    sweeps.start();
  }

  async listen(name: 's3' | 'webdav'): Promise<readonly number[]> {
    const [door, urls] = this.doors[name];
    const handler: HttpHandler = (_, response) => {
      const exchange = new DoorExchange(name, response, this.host.admission);
      const served = (
        this.isAudited ? this.serveAudited(door, exchange) : this.serve(door, exchange)
      ).finally(() => this.openRequests.delete(served));
      this.openRequests.add(served);
    };
    await this.listeners.http(name, urls, handler, { defersContinue: true });
    return this.listeners.ports[name] ?? [];
  }

  async shutDown(): Promise<void> {
    this.listeners.shutDown();
    await Promise.all(this.openRequests);
  }

  private async serveAudited(door: Door, exchange: DoorExchange): Promise<void> {
    const address = exchange.request.socket.remoteAddress;
    const inBody = {};
    exchange.noteNames = (names) => Object.assign(inBody, names);
    await this.serve(door, exchange);
    const { user, method, response } = exchange;
    const { action, target, hasCredentials } = door.describe(exchange);
    const line = { user, address, protocol: door.name, ...outcomeOfHttp(response.statusCode) };
    if (!READING_METHODS.includes(method) && action !== STS_ACTION)
      await this.host.member.audit({ ...line, action, target: { ...target, ...inBody } });
    else if (hasCredentials && user === undefined && line.outcome === 'denied')
      await this.host.member.audit({ ...line, action: SIGN_IN, target });
  }

  private async serve(door: Door, exchange: DoorExchange): Promise<void> {
    const beganMs = performance.now();
    try {
      // Checking the credentials takes time too. Until then the request counts for its address.
      await exchange.work.turn();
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
    const { response, operation } = exchange;
    if (response.headersSent) {
      // Only a broken connection tells the client that the answer is incomplete.
      response.destroy();
      if (!(error instanceof WorkRefusal)) response.statusCode = 500;
    } else if (error instanceof WorkRefusal)
      door.refuse(exchange, error === BUSY ? SLOW_DOWN : refusalOf(error));
    else door.refuse(exchange, error);
    if (response.statusCode === 500)
      this.host.log.error('a request for files failed', {
        door: door.name,
        operation,
        error: error instanceof Error ? error.stack : String(error),
      });
  }
}
