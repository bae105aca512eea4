/**
 * Takes pictures of every view, light and dark, wide and narrow: `node screenshots.ts DIRECTORY [SECONDS]`. A light load runs for
 * so many seconds first, which fills the charts.
 */
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { launchChromium } from '../../harness/chromium.ts';
import { installNpmClients } from '../../harness/npm-clients.ts';
import { SHOWN_VIEWS, ShownCluster } from './shown-cluster.ts';

const SIZES = { wide: { width: 1360, height: 940 }, narrow: { width: 390, height: 800 } };
const SETTLE_MS = 400;

const [directory, seconds = '15'] = process.argv.slice(2);
if (directory === undefined) throw new Error('Name a directory for the pictures.');
installNpmClients('node-zookeeper-client');
const browser = await launchChromium();
const page = await browser.newPage();
const shown = await ShownCluster.start();
let isLoading = true;
try {
  await shown.fill();
  const loads = shown.cluster.members.map(({ endpoint }, at) => load(endpoint, at));
  await delay(1000 * Number(seconds));
  for (const [name, address] of Object.entries(SHOWN_VIEWS)) await shoot(name, address);
  isLoading = false;
  await Promise.all(loads);
  await page.getByRole('button', { name: 'Menu' }).click();
  await shoot('menu', 'keys');
  await page.getByRole('button', { name: 'Menu' }).click();
  await shootTroubles();
} finally {
  await browser.close();
  await shown.destroy();
}

async function load(endpoint: string, phase: number): Promise<void> {
  for (let round = 0; isLoading; round++) {
    const body = JSON.stringify({
      key: btoa(`orders/${round % 500}`),
      value: btoa(`{"state":"paid","items":${round % 7}}`),
    });
    await (await fetch(`http://${endpoint}/v3/kv/put`, { method: 'POST', body })).text();
    await delay(100 + 40 * phase + 30 * Math.sin(performance.now() / 25_000 + phase));
  }
}

async function shootTroubles(): Promise<void> {
  await page.goto(`${shown.urlOf(0)}/#/${SHOWN_VIEWS.keys}`);
  await page.getByRole('button', { name: 'Edit' }).click();
  await shown.synod.put('config/shop/checkout', '{ "replicas": 8 }');
  await page.getByRole('button', { name: 'Save' }).click();
  await shoot('conflict', SHOWN_VIEWS.keys);
  await shown.synod.close();
  await shown.command('auth enable');
  await page.getByLabel('Name').fill('root');
  await shoot('sign-in', '');
  for (const member of shown.cluster.members.slice(1)) await member.kill();
  await page.getByLabel('Password').fill('root-secret');
  await page.keyboard.press('Enter');
  await page.getByText('There is no leader').waitFor();
  await shoot('no-leader', '');
  await shown.cluster.killAll();
  await page.getByText('does not answer').waitFor();
  await shoot('offline', '');
}

async function shoot(name: string, address: string): Promise<void> {
  await page.goto(`${shown.urlOf(0)}/#/${address}`);
  await page.locator('h1').waitFor();
  for (const [size, viewport] of Object.entries(SIZES))
    for (const colorScheme of ['light', 'dark'] as const) {
      await page.setViewportSize(viewport);
      await page.emulateMedia({ colorScheme });
      await delay(SETTLE_MS);
      await page.screenshot({ path: join(directory!, `${name}-${size}-${colorScheme}.png`) });
    }
}
