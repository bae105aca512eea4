/** The page that Prometheus scrapes, and the metrics that Go's handler for it reports about itself. */

import type { ServerResponse } from 'node:http';
import { sendText } from '@synod/network/http1/text-answers.ts';
import { sinkOf } from '@synod/network/sockets/part-sink.ts';
import type { MetricFamilies } from '@synod/runtime/metrics/families.ts';
import type { RequestKind } from '../admission/lanes.ts';
import type { AnswerSteps, LongAnswer } from '../admission/long-answers.ts';
import type { Work } from '../admission/work.ts';
import { WorkRefusal } from '../admission/work-refusal.ts';

export const SCRAPE: RequestKind = { name: 'metrics' };

let pageCount = 0;

export class MetricsPage {
  readonly contentType = 'text/plain; version=0.0.4; charset=utf-8';
  private readonly key = `metrics ${++pageCount}`;
  private readonly families: MetricFamilies;
  private inFlight = 0;
  /** Scrapes by HTTP status. As in Go's handler, these three are shown from the start. */
  private readonly answered = new Map([
    [200, 0],
    [500, 0],
    [503, 0],
  ]);

  constructor(families: MetricFamilies) {
    this.families = families;
    families.gauge(
      'promhttp_metric_handler_requests_in_flight',
      'Scrapes that are being answered.',
      () => this.inFlight,
    );
    families.counters('promhttp_metric_handler_requests_total', 'Scrapes, by HTTP status.', () =>
      [...this.answered].map(([code, count]) => [{ code: `${code}` }, count] as const),
    );
  }

  /** Scrapes that come while a page is built share the next one. Rejects with a WorkRefusal, or if a metric cannot be read. */
  async build(work: Work): Promise<LongAnswer<undefined>> {
    this.inFlight++;
    let code = 200;
    try {
      await work.turn();
      return await work.built({ key: this.key, begin: async () => partsOf(await this.families.page()) });
    } catch (error) {
      code = statusOf(error);
      throw error;
    } finally {
      this.inFlight--;
      this.answered.set(code, this.answered.get(code)! + 1);
    }
  }

  async send(response: ServerResponse, work: Work): Promise<void> {
    try {
      const { parts, bytes } = await this.build(work);
      work.send(
        parts,
        sinkOf(response.writeHead(200, { 'content-type': this.contentType, 'content-length': bytes })),
      );
    } catch (error) {
      sendText(response, statusOf(error), `the metrics cannot be collected: ${(error as Error).message}\n`);
    }
  }
}

function* partsOf(pieces: Iterable<string>): AnswerSteps<undefined> {
  for (const piece of pieces) yield Buffer.from(piece);
  return { head: undefined };
}

function statusOf(error: unknown): number {
  return error instanceof WorkRefusal ? 503 : 500;
}
