/** Builds the manual's site below a path, follows all its links, and reads it in Chromium. */
import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { collectProblems, launchChromium } from '../../packages/lab/harness/chromium.ts';
import { serveSite } from '../../packages/playground/site/site.ts';
import { root, run } from '../installed-package.ts';
import { expectNone } from '../source-files.ts';

const BASE = '/synod/';
const built = join(root, 'site/dist');

run(root, 'npm', 'run', 'docs', '--', '--build', `--base=${BASE}`);
/** Address → HTML. */
const pages = new Map(
  globSync('**/index.html', { cwd: built }).map((path) => [
    BASE + path.replace('index.html', ''),
    readFileSync(join(built, path), 'utf8'),
  ]),
);
const site = await serveSite(built, 0, BASE);
const browser = await launchChromium();
after(() => Promise.all([browser.close(), site.close()]));

test('every link leads to a file, and to a heading that the page has', () => {
  const offences: string[] = [];
  for (const [address, html] of pages)
    for (const [, target] of html.matchAll(
      /<(?:a|img|link|script) [^>]*?\b(?:href|src)="(?![a-z]+:)([^"]*)"/g,
    )) {
      const { pathname, hash } = new URL(target!, new URL(address, site.url));
      const isThere = pathname.startsWith(BASE) && existsSync(join(built, pathname.slice(BASE.length)));
      if (!isThere || (hash && !pages.get(pathname)?.includes(`id="${decodeURIComponent(hash.slice(1))}"`)))
        offences.push(`${address} → ${target}`);
    }
  assert.ok(pages.size > globSync('docs/**/*.md', { cwd: root }).length);
  expectNone(offences, 'correct the link');
});

test('a search leads to the right page without a network, and the navigation to the playground', async () => {
  const page = await browser.newPage();
  const problems = collectProblems(page);
  await page.goto(site.url);
  await page.getByRole('button', { name: 'Search' }).click();
  await page.getByRole('dialog').getByPlaceholder('Search').fill('lost majority');
  await page.getByRole('dialog').getByRole('link').first().click();
  await page.waitForURL('**/operate/recovery/');
  await page
    .getByRole('navigation', { name: 'Main' })
    .getByRole('link', { name: 'Playground' })
    .first()
    .click();
  await page.getByRole('link', { name: 'Sandbox' }).first().waitFor();
  assert.deepEqual(problems, []);
});

test('on a phone, every page fits the screen and draws its diagrams', async () => {
  const page = await browser.newPage({ viewport: { width: 375, height: 700 } });
  const problems = collectProblems(page);
  let diagrams = 0;
  for (const address of pages.keys()) {
    await page.goto(new URL(address, site.url).href);
    for (const diagram of await page.locator('pre.mermaid').all()) {
      await diagram.locator('svg[aria-roledescription]:not([aria-roledescription=error])').waitFor();
      diagrams++;
    }
    if (await page.evaluate('document.documentElement.scrollWidth > innerWidth'))
      problems.push(`${address} is too wide`);
  }
  assert.ok(diagrams > 0);
  assert.deepEqual(problems, []);
});
