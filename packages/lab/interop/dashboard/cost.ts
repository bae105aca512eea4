/** Measures the processor time of a member with 100,000 keys while each view is open: `node cost.ts [SECONDS]`. Linux only. */
import { globSync, readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { launchChromium } from '../../harness/chromium.ts';
import { SHOWN_VIEWS, ShownCluster } from './shown-cluster.ts';

const seconds = Number(process.argv[2] ?? 30);
const browser = await launchChromium();
const page = await browser.newPage();
const shown = await ShownCluster.start();
try {
  await shown.fill();
  await shown.addManyKeys(100_000);
  // The first request loads the dashboard's code, and the collector has work after so many writes.
  await page.goto(shown.urlOf(0));
  await delay(1000 * seconds);
  await measure('closed', 'about:blank');
  for (const [name, address] of Object.entries({ ...SHOWN_VIEWS, keys: 'keys?path=many/000001' }))
    await measure(name, `${shown.urlOf(0)}/#/${address}`);
  await measure('closed', 'about:blank');
} finally {
  await browser.close();
  await shown.destroy();
}

async function measure(name: string, url: string): Promise<void> {
  await page.goto(url);
  const before = processorSeconds();
  await delay(1000 * seconds);
  console.log(`${name.padEnd(10)} ${((100 * (processorSeconds() - before)) / seconds).toFixed(2)} %`);
}

/** Of all threads of the member that serves the page. */
function processorSeconds(): number {
  const pid = Number(readFileSync(`${shown.cluster.members[0]!.options.dataDir}/synod.pid`, 'utf8'));
  const files = globSync(`/proc/${pid}/task/*/schedstat`);
  return files.reduce((sum, file) => sum + Number.parseInt(readFileSync(file, 'utf8'), 10) / 1e9, 0);
}
