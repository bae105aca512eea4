/** The built playground in Chromium. It is served from a folder below the root, as a shared host would. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildSite, serveSite } from '../../../playground/site/site.ts';
import { launchChromium } from '../../harness/chromium.ts';

export async function openPlayground() {
  const directory = mkdtempSync(join(tmpdir(), 'synod-playground-'));
  process.once('exit', () => rmSync(directory, { recursive: true }));
  await buildSite(join(directory, 'folder'));
  const browser = await launchChromium();
  const site = await serveSite(directory, 0);
  return {
    url: `${site.url}folder/`,
    page: await browser.newPage({ viewport: { width: 1440, height: 900 } }),
    close: () => Promise.all([browser.close(), site.close()]),
  };
}
