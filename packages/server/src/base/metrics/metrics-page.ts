/** The page that Prometheus scrapes, and the metrics that Go's handler for it reports about itself. */
import type { MetricFamilies } from './families.ts';

export class MetricsPage {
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

  get contentType(): string {
    return this.families.registry.contentType;
  }

  async metrics(): Promise<string> {
    this.inFlight++;
    let code = 500;
    try {
      const text = await this.families.text();
      code = 200;
      return text;
    } finally {
      this.inFlight--;
      this.answered.set(code, this.answered.get(code)! + 1);
    }
  }
}
