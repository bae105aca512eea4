/** A browser's download cannot send a token, and an upload is no JSON. So a call gives out a ticket for one such request. */
import { randomUUID } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { ROWS_MAX, TICKET_LIFE_MS } from './limits.ts';
import { PageRefusal, refusalFor } from './page-refusal.ts';

/** It must check the visitor's rights again. */
type TicketUse = (response: ServerResponse, request: IncomingMessage) => Promise<void>;

export class PageTickets {
  private readonly open = new Map<string, TicketUse>();

  issue(use: TicketUse): { ticket: string } {
    if (this.open.size >= ROWS_MAX) throw refusalFor('tooManyRequests');
    const ticket = randomUUID();
    this.open.set(ticket, use);
    setTimeout(() => this.open.delete(ticket), TICKET_LIFE_MS).unref();
    return { ticket };
  }

  /** Shows the use of a ticket to `observe`, whose result replaces it. */
  observeUse(ticket: string, observe: (used: Promise<void>) => Promise<void>): void {
    const use = this.open.get(ticket);
    if (use !== undefined) this.open.set(ticket, (response, request) => observe(use(response, request)));
  }

  async redeem(ticket: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const use = this.open.get(ticket);
    this.open.delete(ticket);
    if (use === undefined)
      throw new PageRefusal(403, 'This transfer has expired. Start another one in the dashboard.');
    await use(response, request);
  }
}
