/** The dashboard as a member serves it. Until a browser asks, it only records the member's load. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { sendText } from '@synod/network/http1/text-answers.ts';
import { HttpListener } from '../host/http/http-listener.ts';
import type { Protocol, ProtocolHost, ProtocolPlugin } from '../host/protocol.ts';
import type { DashboardConfig, DashboardSettings } from './calls/dashboard-config.ts';
import type { DashboardFront } from './dashboard-front.ts';
import { LoadHistory } from './history/load-history.ts';
import { RevisionClock } from './history/revision-clock.ts';
import { MemberReports } from './views/member-reports.ts';

const TICK_MS = 1_000;

export function dashboard(settings: DashboardSettings): ProtocolPlugin<Omit<DashboardConfig, 'dashboard'>> {
  return { create: (host, config) => new Dashboard(host, { ...config, dashboard: settings }) };
}

class Dashboard implements Protocol {
  private readonly host: ProtocolHost;
  private readonly config: DashboardConfig;
  private readonly clock = new RevisionClock();
  private readonly history: LoadHistory;
  private readonly reports: MemberReports;
  private front: Promise<DashboardFront> | undefined;
  private listener: HttpListener | undefined;
  /** Defined once the member serves. */
  private timer: NodeJS.Timeout | undefined;

  constructor(host: ProtocolHost, config: DashboardConfig) {
    this.host = host;
    this.config = config;
    this.history = new LoadHistory(host.metrics);
    this.reports = new MemberReports(host, config, this.history);
  }

  get urls(): readonly string[] {
    return this.config.dashboard.listenUrls;
  }

  get ports(): Readonly<Record<string, readonly number[]>> {
    return { dashboard: this.listener?.ports ?? [] };
  }

  async listen(): Promise<void> {
    const { log, connections } = this.host;
    this.listener = await HttpListener.open({
      urls: this.urls,
      tls: this.config.clientTls,
      handler: (request, response) => void this.handle(request, response),
      connections,
      onTrouble: (error) =>
        log.warn('a connection to the dashboard could not be taken', { error: error.message }),
      onRefused: (address, reason) =>
        log.warn(`rejected connection on the dashboard's endpoint: ${reason}`, { 'remote-addr': address }),
    });
  }

  serve(): void {
    this.timer = setInterval(() => this.tick(), TICK_MS).unref();
    this.clock.note(this.host.service.revision);
  }

  async shutDown(): Promise<void> {
    this.listener?.shutDown();
  }

  stop(): void {
    clearInterval(this.timer);
    this.listener?.close();
  }

  private tick(): void {
    const { service, log } = this.host;
    this.clock.note(service.revision);
    this.history
      .tick()
      .catch((error: Error) =>
        log.warn('the dashboard could not read the metrics', { error: error.message }),
      );
  }

  private async handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { host, config, clock, reports } = this;
    try {
      this.front ??= import('./dashboard-front.ts').then(
        ({ DashboardFront }) =>
          new DashboardFront({ host, config, clock, reports }, () => this.timer !== undefined),
      );
      await (await this.front).handle(request, response);
    } catch (error) {
      if (response.destroyed) return;
      host.log.warn('the dashboard could not answer a request', { error: String(error) });
      if (response.headersSent) response.destroy();
      else sendText(response, 500, 'The dashboard could not answer. The member’s log says why.\n');
    }
  }
}
