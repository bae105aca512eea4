/** Pages of metrics without a port. */

import { MetricFamilies } from '@synod/runtime/metrics/families.ts';
import { Admission } from '../../src/base/admission/admission.ts';
import { MetricsPage, SCRAPE } from '../../src/base/metrics/metrics-page.ts';

export async function scraped(page: MetricsPage): Promise<string> {
  const work = new Admission().begin(SCRAPE, undefined);
  return Buffer.concat((await page.build(work)).parts).toString();
}

/** What routes need for a page with one gauge. */
export function pageOf(read = (): number => 1): { metrics: MetricsPage; admission: Admission } {
  const families = new MetricFamilies();
  families.gauge('etcd_server_has_leader', 'Whether there is one.', read);
  return { metrics: new MetricsPage(families), admission: new Admission() };
}
