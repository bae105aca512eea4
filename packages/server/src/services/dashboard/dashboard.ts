/** The dashboard as a member serves it. Until a browser asks, it only records the member's load. */

import type { IncomingMessage, ServerResponse } from 'node:http';
import { sendText } from '@synod/network/http1/text-answers.ts';
import type { Capability, DashboardPart } from '../../host/contract/capability.ts';
import type { Host, Protocol } from '../../host/host.ts';
import type { DashboardSettings } from '../../host/member-config.ts';
import type { DashboardFront } from './dashboard-front.ts';
import { LoadHistory } from './history/load-history.ts';
import { RevisionClock } from './history/revision-clock.ts';
import { MemberReports } from './views/member-reports.ts';

const TICK_MS = 1_000;

export function dashboard(
  settings: DashboardSettings,
  capabilities: readonly Capability[],
): (host: Host) => Protocol {
  return (host) => new Dashboard(host, settings, capabilities);
}

class Dashboard implements Protocol {
  private readonly host: Host;
  private readonly settings: DashboardSettings;
  private readonly clock = new RevisionClock();
  private readonly history: LoadHistory;
  private readonly capabilities: readonly Capability[];
  private readonly reports: MemberReports;
  private front: Promise<DashboardFront> | undefined;
  private parts: Promise<DashboardPart[]> | undefined;
  private isServing = false;

  constructor(host: Host, settings: DashboardSettings, capabilities: readonly Capability[]) {
    this.capabilities = capabilities;
    this.host = host;
    this.settings = settings;
    this.history = new LoadHistory(host.metrics);
    this.reports = new MemberReports(host, this.history, () => this.capabilityParts());
  }

  listen(): Promise<void> {
    return this.host.listeners.http(
      'dashboard',
      this.settings.listenUrls,
      (request, response) => void this.handle(request, response),
    );
  }

  serve(): void {
    const { service, tasks } = this.host;
    this.isServing = true;
    this.clock.note(service.revision);
    tasks.every('read the metrics for the dashboard', TICK_MS, () => {
      this.clock.note(service.revision);
      return this.history.tick();
    });
  }

  stop(): void {}

  private capabilityParts(): Promise<DashboardPart[]> {
    const { host } = this;
    this.parts ??= Promise.all(
      this.capabilities.map(({ name, dashboard }) => dashboard?.(host, host.config.capabilities[name]) ?? {}),
    );
    return this.parts;
  }

  private async handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { host, settings, clock, reports } = this;
    try {
      this.front ??= Promise.all([import('./dashboard-front.ts'), this.capabilityParts()]).then(
        ([{ DashboardFront }, capabilities]) =>
          new DashboardFront({ host, settings, capabilities, clock, reports }, () => this.isServing),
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
