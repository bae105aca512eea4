/** Takes every request through the guards, finds its visitor, and answers it. */

import type { IncomingMessage, ServerResponse } from 'node:http';
import type { AuthKnown } from '@synod/coordination/service/service-api.ts';
import { API_PATH } from '@synod/dashboard/api/calls.ts';
import { sendText } from '@synod/network/http1/text-answers.ts';
import { kindsOf } from '../../base/admission/admission.ts';
import type { Work } from '../../base/admission/work.ts';
import { WorkRefusal } from '../../base/admission/work-refusal.ts';
import { type Audit, type AuditOutcome, outcomeOfHttp, SIGN_IN } from '../../base/log/audit-entry.ts';
import { requestTarget } from '../../host/http/request-target.ts';
import type { PageHandler } from '../../host/page-calls/allowed-actions.ts';
import { CallFields } from '../../host/page-calls/call-fields.ts';
import { JSON_BYTES_PER_BYTE, REQUEST_BYTES_MAX } from '../../host/page-calls/limits.ts';
import { PageCall } from '../../host/page-calls/page-call.ts';
import { PageRefusal, refusalFor, resultOf } from '../../host/page-calls/page-refusal.ts';
import { PageTickets } from '../../host/page-calls/tickets.ts';
import { callTable, type DashboardParts, LEADERLESS_CALLS } from './call-table.ts';
import { PageFiles } from './http/page-files.ts';
import { SignIns } from './http/sign-ins.ts';
import { GUARD_HEADERS, requireJsonPost, requireKnownHost, requireOwnPage } from './http/site-guard.ts';
import { BackupDownloads } from './views/backup-downloads.ts';
import { watchLive } from './views/live-watch.ts';

const KINDS = kindsOf('dashboard');

export class DashboardFront {
  private readonly parts: DashboardParts;
  private readonly isServing: () => boolean;
  private readonly calls: ReturnType<typeof callTable>;
  private readonly signIns: SignIns;
  private readonly hostNames: readonly string[];
  private readonly files = new PageFiles();
  private readonly tickets = new PageTickets();

  constructor(parts: Omit<DashboardParts, 'backups'>, isServing: () => boolean) {
    const { advertiseClientUrls, clientTls } = parts.host.config;
    this.parts = { ...parts, backups: new BackupDownloads(parts.host) };
    this.isServing = isServing;
    this.calls = callTable(this.parts);
    this.signIns = new SignIns(parts.host, clientTls?.commonNameIsUser === true);
    this.hostNames = [
      ...parts.settings.hosts,
      ...advertiseClientUrls.flatMap((url) => URL.parse(url)?.hostname || []),
    ];
  }

  /** Rejects only for a fault of the member. */
  async handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    response.setHeaders(GUARD_HEADERS);
    try {
      await this.route(request, response);
    } catch (error) {
      if (!(error instanceof PageRefusal || error instanceof WorkRefusal)) throw error;
      if (response.headersSent) response.end();
      else sendText(response, error instanceof PageRefusal ? error.status : 503, `${error.message}\n`);
    }
  }

  private async route(request: IncomingMessage, response: ServerResponse): Promise<void> {
    requireKnownHost(request, this.hostNames);
    const { path = '', query = '' } = requestTarget(request.url ?? '') ?? {};
    if (!path.startsWith(`/${API_PATH}`)) return this.files.send(path, request, response);
    const name = path.slice(`/${API_PATH}`.length);
    requireOwnPage(request);
    if (name === 'backup' || name === 'transfer') return this.tickets.redeem(query, request, response);
    requireJsonPost(request);
    const work = this.parts.host.admission.overHttp(KINDS(this.calls.has(name) ? name : 'other'), response);
    if (name === 'signIn') return sendJson(response, { token: await this.signIn(request, work) });
    if (name === 'signOut') {
      this.signIns.end(request);
      return sendJson(response, {});
    }
    if (name === 'watch') return watchLive(await this.admit(name, request, work), response);
    const answer = this.calls.get(name);
    if (answer === undefined)
      throw new PageRefusal(404, 'This member does not know the call. Reload the page.');
    const { audit } = this.parts.host;
    if (audit !== undefined && answer.targetOf !== undefined)
      return sendJson(response, await this.auditedEdit(audit, name, request, work, answer));
    const call = await this.admit(name, request, work);
    sendJson(response, await answer(call), call.workMs);
  }

  private auditedEdit(
    audit: Audit,
    action: string,
    request: IncomingMessage,
    work: Work,
    answer: PageHandler,
  ): Promise<unknown> {
    const line = { protocol: 'dashboard', address: request.socket.remoteAddress };
    const observe = async <Result>(name: string, done: Promise<Result>): Promise<Result> => {
      const outcome = await done.then(() => outcomeOfHttp(200), outcomeOfRefusal);
      audit({ ...line, action: name, ...outcome });
      return done;
    };
    const edit = async (): Promise<unknown> => {
      const call = await this.admit(action, request, work);
      Object.assign(line, { user: call.visitor.caller?.name, target: answer.targetOf?.(call) });
      const result = (await answer(call)) as { readonly ticket?: string } | undefined;
      if (result?.ticket !== undefined)
        this.tickets.observeUse(result.ticket, (used) => observe('transfer', used));
      return result;
    };
    return observe(action, edit());
  }

  private async signIn(request: IncomingMessage, work: Work): Promise<string> {
    const fields = await CallFields.read(request, work, REQUEST_BYTES_MAX);
    const name = fields.text('name');
    const address = request.socket.remoteAddress ?? '';
    return this.signIns
      .begin({ name, password: fields.text('password'), address })
      .catch((error: unknown) => {
        this.parts.host.audit?.({
          protocol: 'dashboard',
          address,
          action: SIGN_IN,
          target: { user: name },
          ...outcomeOfRefusal(error),
        });
        throw error;
      });
  }

  private async admit(name: string, request: IncomingMessage, work: Work): Promise<PageCall> {
    const { service, config } = this.parts.host;
    // Strangers get no memory for a long request, and no quorum round.
    let visitor = await this.signIns.visitorOf(request);
    const valueBytesMax = name === 'putKey' ? JSON_BYTES_PER_BYTE * config.requestBytesMax : 0;
    const fields = await CallFields.read(request, work, REQUEST_BYTES_MAX + valueBytesMax);
    if (!LEADERLESS_CALLS.has(name)) {
      if (!service.hasLeader) throw refusalFor('noLeader');
      if (!this.isServing())
        throw new PageRefusal(503, 'This member is still catching up. Try again in a moment.');
      await resultOf<AuthKnown>((completion) => service.auth(completion));
      visitor = await this.signIns.visitorOf(request);
    }
    work.identify(visitor.caller?.name);
    await work.turn();
    return new PageCall(service, visitor, fields, this.tickets, work);
  }
}

function outcomeOfRefusal(error: unknown): AuditOutcome {
  return outcomeOfHttp(error instanceof PageRefusal ? error.status : 500);
}

function sendJson(response: ServerResponse, answer: unknown, workMs = 0): void {
  const startedMs = performance.now();
  const body = Buffer.from(JSON.stringify(answer));
  response.setHeader('server-timing', `work;dur=${Math.round(workMs + performance.now() - startedMs)}`);
  response.setHeader('content-type', 'application/json').end(body);
}
