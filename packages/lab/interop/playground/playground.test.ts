/** The built playground in a real browser: its stories, the sandbox, and the seeds of `synod sim`. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { after, afterEach, test } from 'node:test';
import { readFigures } from '../../../playground/site/read-figures.ts';
import { STORIES } from '../../../playground/src/stories/catalogue.ts';
import { RULE_LESSONS } from '../../../playground/src/stories/rule-lessons.ts';
import { collectProblems } from '../../harness/chromium.ts';
import { SYNOD_MAIN } from '../../harness/paths.ts';
import { openPlayground } from './site.ts';

const EXPLORE_MAIN = `${import.meta.dirname}/../../explore/main.ts`;
const PINNED_FILE = new URL('../../../simulator/test/world/trace-hashes.txt', import.meta.url);

const { page, url, close } = await openPlayground();
page.setDefaultTimeout(120_000);
const problems = collectProblems(page);
afterEach(() => assert.deepEqual(problems.splice(0), []));
after(close);

const button = (name: string) => page.getByRole('button', { name, exact: true });
const appliedKeys = () => page.locator('.applied').allTextContents();
const answers = () => page.getByLabel('Clients').locator('.pill');

/** Waits until the new page has replaced the old one and has reached its moment. */
async function visit(fragment: string): Promise<void> {
  const old = await page.$('main');
  await page.goto(`${url}${fragment}`);
  await old?.waitForElementState('hidden');
  await page.locator('main:not(:has([aria-busy=true]))').waitFor();
}

test('the first page and the figures load without the cores', async () => {
  await visit('#/');
  assert.equal(await page.locator('a.tile').count(), STORIES.length);
  await visit('#/raft-or-paxos');
  const shown = await page.getByLabel('Throughput').locator('dd').first().textContent();
  assert.equal(shown, `Raft${readFigures().rates[0]!.raft.toLocaleString('en')}`);
  const bytes = await page.evaluate<number>(
    `performance.getEntriesByType('resource').reduce((sum, entry) => sum + entry.decodedBodySize, 0)`,
  );
  assert.ok(bytes > 0 && bytes < 80_000, `${bytes} bytes`);
});

/** By story: the keys of the running members at its end, and the answers to its clients, newest first. */
const ENDINGS: Readonly<Record<string, readonly [keys: string, answers: string]>> = {
  'one-write': ['x=1 y=2', 'OK; OK'],
  'leader-dies': ['x=1 y=2', 'OK; OK'],
  'unfinished-write': ['x=1', 'connection lost'],
  observers: ['x=3', 'x=3; OK; OK; OK'],
  'no-majority': ['x=2', 'x=1; x=2; OK; OK'],
  split: ['x=A', 'OK; OK'],
  blackout: ['x=1', 'connection lost; OK; connection lost; OK'],
  'fast-clock': ['x=1', 'OK'],
  'far-leader': ['x=2', 'OK; OK; OK; OK'],
  'one-way-links': ['x=1', 'OK; OK'],
  'stale-leader': ['x=3 y=2', 'OK; OK; OK; OK; OK; OK'],
  'stale-read': ['x=2', 'x=1, stale; OK; OK; x=2; OK; OK'],
};

for (const { name, title, steps, lesson } of STORIES)
  test(`"${title}" runs by keyboard to the end that it tells`, async () => {
    await visit(`#/story/${name}`);
    await page.getByLabel('Speed').selectOption('5× faster');
    await button(`Run step 1 of ${steps.length}`).focus();
    for (const { outcome } of steps) {
      await page.keyboard.press('Enter');
      await page.getByText(outcome).waitFor();
    }
    await page.getByText(lesson).waitFor();
    const keys = new Set((await appliedKeys()).filter((text) => text !== '–'));
    assert.deepEqual([...keys, (await answers().allTextContents()).join('; ')], ENDINGS[name]);
  });

test('a story can be rewound, and continued in the sandbox', async () => {
  await visit('#/story/one-write');
  await page.getByRole('slider').press('End');
  await button('Next story').waitFor();
  await button('Back').click();
  await button('Run step 4 of 4').waitFor();
  await page.getByText('Take over').click();
  await page.locator('.sandbox [aria-busy=false]').waitFor();
  assert.deepEqual(await appliedKeys(), ['x=1', 'x=1', 'x=1']);
});

test('a write outlives the leader, its key stays text, and the address replays the run', async () => {
  const key = '<img src=x onerror=alert(1)>';
  await visit('#/sandbox?protocol=both&at=1500');
  await button('Kill').click();
  await button('Select m2').first().click();
  await button('Link from m2 to m0: ok').click();
  await page.getByLabel('Key').fill(key);
  await page.keyboard.press('Enter');
  await button('Step').click();
  assert.deepEqual(await answers().allTextContents(), ['waiting', 'waiting']);
  await page.getByLabel('Speed').selectOption('5× faster');
  await button('Play').click();
  await page
    .locator('.applied', { hasText: `${key}=1` })
    .nth(7)
    .waitFor();
  await page.locator('.transport').getByText('Pause').click();
  await button('Local read').click();
  await button('Copy link').click();
  const shown = await page.locator('.stage').textContent();
  await page.reload();
  assert.equal(await page.locator('.stage[aria-busy=false]').textContent(), shown);
  assert.equal(await page.locator('main img').count(), 0);
  await button('7').press('Enter');
  await button('m6').waitFor();
  assert.equal(await page.locator(':focus').textContent(), '7');
});

test('seeds have the same trace hashes as in Node', async () => {
  const pinned = readFileSync(PINNED_FILE, 'utf8')
    .trim()
    .split('\n')
    .map((line) => line.split(' '));
  for (const [seed, lines] of Map.groupBy(pinned, ([, seed]) => seed)) {
    await visit(`#/seed?protocol=both&seed=${seed}`);
    await page.getByText('Every rule held').waitFor();
    assert.deepEqual(
      await page.getByRole('status').locator('code').allTextContents(),
      lines.map(([, , hash]) => hash),
    );
  }
});

test('the links that `synod sim` prints for a failing seed open at the failure', async () => {
  const { stdout } = spawnSync(process.execPath, [SYNOD_MAIN, 'sim', '--mutant', 'vote-before-durable'], {
    encoding: 'utf8',
  });
  const fragments = stdout.match(/#\/seed\S+/g) ?? [];
  assert.equal(fragments.length, 2, stdout);
  for (const fragment of fragments) {
    await visit(fragment);
    const message = await page.locator('.cluster .callout').textContent();
    assert.ok(message && stdout.includes(message), `${message} is not in ${stdout}`);
  }
});

/** Presses Enter for each step. @returns the failure, which only the last step may show */
async function stepThrough(): Promise<string> {
  const next = page.getByRole('button', { name: /^Run step 1 of/ });
  const steps = Number((await next.textContent())!.split(' ').at(-1));
  await next.focus();
  for (let step = 1; step <= steps; step++) {
    assert.equal(await page.getByRole('alert').count(), 0);
    await page.keyboard.press('Enter');
    await page.locator(`.steps [data-number="${step}"]`).waitFor();
  }
  return (await page.getByRole('alert').textContent())!;
}

for (const mutant of ['pulled-without-matching', 'stale-promises-counted', 'content-for-ever'])
  test(`the link that the explorer prints for ${mutant} steps through its transcript`, async () => {
    const { stdout } = spawnSync(process.execPath, [EXPLORE_MAIN, '--mutant', mutant], { encoding: 'utf8' });
    await visit(/#\/run\S+/.exec(stdout)![0]);
    assert.equal(await stepThrough(), `${/^Broken: (.*)/m.exec(stdout)![1]}.`);
    const told = [...stdout.matchAll(/^[ \d]\d {2}(.*)/gm)].map(([, says]) => says);
    assert.deepEqual(await page.locator('.steps p:first-child').allTextContents(), told);
  });

for (const { rule, reason } of RULE_LESSONS)
  test(`a write is lost without the rule "${rule}", and none with it`, async () => {
    await visit('#/why');
    await page.getByText(rule).click();
    assert.match(await stepThrough(), /^A write is lost/);
    await page.getByText(reason).waitFor();
    await button('Rule on').click();
    await page.getByText('No write is lost').waitFor();
    assert.equal(await page.getByRole('alert').count(), 0);
  });

test('a wrong link says what is wrong, as text', async () => {
  await visit('#/sandbox?members=<b>9</b>');
  assert.match((await page.getByRole('alert').textContent())!, /from 3 to 7, not “<b>9<\/b>”/);
  await visit('#/story/missing');
  assert.match((await page.getByRole('alert').textContent())!, /no page/);
});

test('the content security policy refuses scripts and requests', async () => {
  await assert.rejects(page.addScriptTag({ content: 'document.title = "changed"' }));
  await assert.rejects(page.evaluate('fetch(location.href)'));
  // Reports of the two refusals arrive before the next page does.
  await page.reload();
  assert.ok(problems.splice(0).length > 0);
});

test('the chosen colours outlive a reload', async () => {
  await button('Switch between light and dark').click();
  await page.reload();
  assert.equal(await page.locator('html').getAttribute('data-theme'), 'dark');
});

test('on a phone, a long list of faults does not push the members away', async () => {
  await page.setViewportSize({ width: 390, height: 800 });
  await visit('#/seed?protocol=paxos&seed=3');
  const faults = page.getByLabel('Faults');
  assert.ok((await faults.getByRole('button').count()) > 20);
  assert.ok((await faults.boundingBox())!.height < 200);
});

test('no page is wider than a small phone', async () => {
  await page.setViewportSize({ width: 320, height: 640 });
  for (const fragment of [
    '#/',
    '#/raft-or-paxos',
    '#/story/stale-read',
    '#/sandbox?protocol=both&members=7&at=900',
    '#/seed?seed=14',
    '#/why',
    '#/why/older-terms-counted',
  ]) {
    await visit(fragment);
    assert.equal(await page.evaluate('document.documentElement.scrollWidth'), 320, fragment);
  }
});
