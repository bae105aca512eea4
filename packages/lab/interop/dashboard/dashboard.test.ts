/** The dashboard in Chromium, against three real members. The tests share the cluster, and the last ones take it apart. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, afterEach, before, describe, test } from 'node:test';
import type { Browser, Locator, Page } from 'playwright-core';
import { run } from '../../../server/test/cli/client/recorded-terminal.ts';
import { collectProblems, launchChromium } from '../../harness/chromium.ts';
import { target } from '../../harness/target.ts';
import { skipLong } from '../postgres/cluster.ts';
import { SHOWN_VIEWS, ShownCluster } from './shown-cluster.ts';

const SCRIPT_BYTES_MAX = 150_000;
const WIDE = { width: 1280, height: 800 };
const PHONE = { width: 340, height: 700 };

let browser: Browser;
let page: Page;
let shown: ShownCluster;
let problems: string[];

const open = (address: string, place = 0) => page.goto(`${shown.urlOf(place)}/#/${address}`);
const openKey = (path: string, place = 0) => open(`keys?${new URLSearchParams({ path })}`, place);
const see = (text: string | RegExp) => page.getByText(text).first().waitFor();
const seeRow = (hasText: RegExp) => page.locator('tr', { hasText }).first().waitFor();
const button = (name: string): Locator => page.getByRole('button', { name, exact: true }).last();
const link = (name: string): Locator => page.getByRole('link', { name, exact: true });
const stored = async (key: string) => (await shown.synod.get(key))?.value;

async function confirm(name: string): Promise<void> {
  await page.getByRole('dialog').getByRole('button', { name }).click();
  await page.getByRole('dialog').waitFor({ state: 'detached' });
}

async function signIn(name: string, password = `${name}-secret`): Promise<void> {
  await page.getByLabel('Name', { exact: true }).fill(name);
  await page.getByLabel('Password').fill(password);
  await Promise.all([page.waitForResponse(/signIn$/), button('Sign in').click()]);
}

describe('the dashboard', { skip: target.name === 'etcd' }, () => {
  before(async () => {
    browser = await launchChromium();
    page = await browser.newPage({ viewport: WIDE });
    page.setDefaultTimeout(90_000);
    problems = collectProblems(page);
    shown = await ShownCluster.start({ hasPostgres: !skipLong });
    await shown.fill();
  });
  afterEach(() => assert.deepEqual(problems.splice(0), []));
  after(async () => {
    await browser?.close();
    await shown?.destroy();
  });

  test('the page has less than 150 KB of script, and keeps the chosen colours', async (t) => {
    await open('');
    await button('Light or dark').click();
    await page.reload();
    await page.locator('html[data-theme=dark]').waitFor();
    const scripts = await page.evaluate(() =>
      performance
        .getEntriesByType('resource')
        .map(({ name }) => name)
        .filter((name) => name.endsWith('.js')),
    );
    let bytes = 0;
    for (const url of scripts) bytes += (await (await fetch(url)).arrayBuffer()).byteLength;
    t.diagnostic(`${bytes} bytes of script`);
    assert.ok(bytes > 0 && bytes < SCRIPT_BYTES_MAX);
  });

  test('an undo shows its changes, and then brings a deleted key back', async () => {
    await shown.synod.put('undone/a', 'old');
    const { revision } = (await shown.synod.get('undone/a'))!;
    await shown.synod.delete('undone/a');
    await openKey('undone/a');
    await button('Undo…').click();
    await page.getByLabel('Back to').fill('yesterday 9:00');
    await button('Show the changes').click();
    await see('The history does not have that moment');
    await page.getByLabel('Back to').fill(`${revision}`);
    await button('Show the changes').click();
    await seeRow(/create.*undone\/a/);
    await button('Make these changes').click();
    await confirm('Close');
    assert.equal(await stored('undone/a'), 'old');
    await shown.synod.delete('undone/a');
    await page.goto('about:blank');
  });

  test('the keyboard alone leads through the tree to an edit', async () => {
    await open('keys');
    await button('config/').press('ArrowRight');
    await button('mail/').waitFor();
    for (const key of ['ArrowDown', 'ArrowRight']) await page.keyboard.press(key);
    await link('sender').waitFor();
    for (const key of ['ArrowDown', 'Enter']) await page.keyboard.press(key);
    await button('Edit').press('Enter');
    await page.locator('textarea:focus').waitFor();
    for (const key of ['End', 'e', 'Tab', 'Tab', 'Enter']) await page.keyboard.press(key);
    await page.locator('button:focus', { hasText: 'Edit' }).waitFor();
    assert.equal(await stored('config/mail/sender'), 'one');
  });

  test('Tab stops at the first and the selected branch of the tree, and the arrow keys reach the others', async () => {
    await openKey('config/shop/checkout');
    await page.getByRole('heading', { name: 'config/shop/checkout' }).waitFor();
    await link('checkout').waitFor();
    await page.getByLabel('Filter by prefix').focus();
    for (const [keys, focused] of [
      [['Tab'], 'config/'],
      [['Tab'], 'checkout'],
      [['ArrowLeft'], 'shop/'],
      [['ArrowDown', 'Tab'], 'Edit'],
    ] as const) {
      for (const key of keys) await page.keyboard.press(key);
      assert.equal(await page.locator(':focus').textContent(), focused);
    }
  });

  test('on a phone, the way back from a key leads to its place in the tree', async (t) => {
    t.after(() => page.setViewportSize(WIDE));
    await page.setViewportSize(PHONE);
    await open('keys');
    await link('greeting').press('Enter');
    await page.locator('a:focus', { hasText: 'Back to the tree' }).press('Enter');
    await page.locator('a:focus', { hasText: 'greeting' }).waitFor();
  });

  test('an edit does not overwrite a change that the visitor has not seen', async () => {
    await openKey('greeting');
    await page.getByRole('heading', { name: 'greeting' }).waitFor();
    await button('Edit').click();
    await page.locator('textarea').fill('mine');
    await shown.synod.put('greeting', 'theirs');
    // The page behind the dialog learns of the change. The dialog must still compare with the old revision.
    await seeRow(/changed.*theirs/);
    await button('Save').click();
    await page.getByRole('dialog').getByText('theirs').waitFor();
    assert.equal(await stored('greeting'), 'theirs');
    await confirm('Replace with mine');
    assert.equal(await stored('greeting'), 'mine');
  });

  test('a deleted key comes back from its history', async () => {
    await seeRow(/changed.*mine/);
    await button('Delete').click();
    await confirm('Delete');
    await seeRow(/deleted/);
    await page.locator('tr', { hasText: 'theirs' }).getByRole('button').click();
    await button('Restore').click();
    await confirm('Save');
    assert.equal(await stored('greeting'), 'theirs');
  });

  test('markup and special characters in keys and values stay text', async () => {
    const value = '<script>alert(1)</script>\n<img src=x onerror=alert(1)>';
    for (const key of ['<img src=x onerror=alert(1)>', 'odd//../a,b@c:d #%2F?&+ 日本/create']) {
      await button('New key').click();
      await page.getByLabel('Key', { exact: true }).fill(key);
      await page.locator('textarea').fill(value);
      await confirm('Save');
      await page.reload();
      await link(key.split('/').at(-1)!).click();
      assert.equal(await page.locator('h2 .key').textContent(), key);
      assert.equal(await page.locator('pre').textContent(), value);
      assert.equal(await page.locator('main img, main script').count(), 0);
      assert.equal(await stored(key), value);
    }
  });

  test('an edit keeps line ends, and the flags and the lock of a client of Consul', async () => {
    await shown.synod.put('windows', '\ufeffa\r\nb\r\n');
    for (const key of ['windows', 'jobs/migration']) {
      await openKey(key);
      await page.getByRole('heading', { name: key }).waitFor();
      await button('Edit').click();
      for (const pressed of ['Control+End', '!']) await page.locator('textarea').press(pressed);
      await confirm('Save');
    }
    const read = (path: string) => fetch(`${shown.urlOf(0, 'consul')}/v1/kv/${path}`);
    assert.equal(
      Buffer.from(await (await read('windows?raw')).arrayBuffer()).toString(),
      '\ufeffa\r\nb\r\n!',
    );
    const [entry] = (await (await read('jobs/migration')).json()) as {
      Flags: number;
      Session: string;
      Value: string;
    }[];
    assert.deepEqual([entry!.Flags, entry!.Session.length, atob(entry!.Value)], [42, 36, '"running"!']);
  });

  test('a long value shows its beginning until the visitor asks for all', async () => {
    await shown.synod.put('long', `${'€'.repeat(6_000)} the end`);
    await openKey('long');
    await page.locator('pre', { hasText: /^€+$/ }).waitFor();
    await button('Show all 18 KiB').click();
    await see('the end');
  });

  test('a watch shows the changes of its prefix, also those during a pause', async () => {
    await open('watch?filter=live/');
    await see(/^live$/);
    for (const key of ['other', 'live/a']) await shown.synod.put(key, '<img src=x>');
    await seeRow(/createdlive\/a<img src=x>/);
    await button('Pause').click();
    await see('paused');
    await shown.synod.delete('live/a');
    await button('Resume').click();
    await seeRow(/deletedlive\/a/);
    await see('2 changes');
  });

  test('locks, leases, services and users show what clients made', async () => {
    await link('Locks and elections').click();
    for (const row of [
      /holds.*ago.*runner-1/,
      /waits.*runner-2/,
      /leads.*worker-a/,
      /holds.*migrator on app-1/,
    ])
      await seeRow(row);
    await page.locator('tr', { hasText: 'runner-1' }).getByRole('link').first().click();
    await seeRow(/\d (s|min) of 2 minlocks\/deploy/);
    await link('Services').click();
    for (const row of [/critical127.0.1.2:8080app-2.*connection refused/, /passing127.0.0.1:2525/])
      await seeRow(row);
    await link('Users and roles').click();
    await seeRow(/shop-teamread and write keys that begin with config\/shop\//);
  });

  test('the filter finds any instance of a service, with its id and the cause of its failure', async () => {
    const failure = { Status: 'critical', Output: `${'details '.repeat(50)}the cause${' more'.repeat(500)}` };
    for (let at = 10; at < 35; at++)
      await shown.putToConsul('catalog/register', {
        Node: 'batch',
        Address: '127.0.1.9',
        Service: { ID: `worker-${at}`, Service: 'worker', Tags: [`shard-${at}`] },
        Check: at === 10 ? { Name: 'job', ServiceID: 'worker-10', ...failure } : undefined,
      });
    await open('services?filter=shard-34');
    await seeRow(/^passing.*worker-34.*No checks$/);
    await see('24 of 25 passing');
    await open('services?filter=worker-10');
    await seeRow(/^critical.*worker-10.*the cause.*…$/);
    await open('services');
    await seeRow(/^passing.*member.*1 check passing$/);
  });

  test('znodes show as far as their access lists permit', async () => {
    await open(SHOWN_VIEWS.znodes);
    await see('kafka-1');
    await link('vault').click();
    await see('does not let you read it');
    await page.getByLabel('Filter by prefix').fill('/vault/');
    await page.getByLabel('Tree').getByText('does not let you read it').waitFor();
    await page.getByLabel('Digest').fill('ops:secret');
    await button('Use digest').click();
    await see('the combination');
    await link('inner').waitFor();
    await see(/^digest:ops$/);
  });

  test('a queue shows its counts, and its messages without receiving them', async () => {
    await link('Queues').click();
    await seeRow(/^mail mail-dead3000/);
    await link('mail').click();
    await seeRow(/\{"order":3,"text":"<b>Thanks/);
    await link('Groups').click();
    await see(/^queues-\d/);
  });

  test('files show by bucket, folder and page, beside the disks', async () => {
    await link('Files').click();
    await seeRow(/^photos52.*GiB$/);
    await seeRow(/^m3up/);
    await link('photos').click();
    await link('trip/').click();
    await link('Next page').click();
    await seeRow(/^150\.jpg/);
    await link('Up').click();
    await seeRow(/^<b>cover\.jpg.*KiB/);
  });

  test('PostgreSQL shows its primary and its standbys', { skip: skipLong }, async () => {
    const primary = await shown.database!.settled();
    await link('PostgreSQL').click();
    await seeRow(new RegExp(`^${primary.name}primary`));
    await seeRow(/standby\d[^–]*$/);
    await see(/^0\/[\dA-F]{7}$/);
  });

  test('a downloaded backup is valid', async () => {
    await open('backups');
    const [download] = await Promise.all([
      page.waitForEvent('download'),
      button('Download a snapshot').click(),
    ]);
    const { revision } = JSON.parse(await shown.command(`snapshot status -w json ${await download.path()}`));
    assert.equal(download.suggestedFilename(), `synod-${revision}.db`);
  });

  test('the overview, the groups and synod top have the figures of every member', async () => {
    await open('');
    for (const name of ['m1', 'm2', 'm3']) await seeRow(new RegExp(`^${name}(leader|follower).*%.*MiB`));
    assert.equal(await page.locator('canvas').count(), 6);
    const epoch = page.getByRole('columnheader', { name: target.name === 'synod' ? 'Term' : 'Ballot' });
    assert.equal(await epoch.count(), 1);
    await link('Groups').click();
    await seeRow(/^m\dleader[\d,]+$/);
    await epoch.nth(1).waitFor();
    const { stdout } = await run([
      'top',
      '--interval=100ms',
      '--dial-timeout=1m',
      `--endpoints=${shown.cluster.members[0]!.endpoint}`,
    ]);
    assert.equal(stdout.match(/m\d +(leader|follower).*MiB/g)?.length, 3, stdout);
  });

  test('every view fits a phone', async (t) => {
    t.after(() => page.setViewportSize(WIDE));
    await page.setViewportSize(PHONE);
    await button('Menu').click();
    await link('Leases').click();
    for (const address of Object.values(SHOWN_VIEWS)) {
      if (skipLong && address === SHOWN_VIEWS.postgres) continue;
      await open(address);
      await page
        .locator(`[aria-current=page][href="#/${address.split('?')[0]}"]`)
        .waitFor({ state: 'attached' });
      await page.locator('.loading').first().waitFor({ state: 'detached' });
      assert.equal(await page.evaluate('document.documentElement.scrollWidth'), PHONE.width, address);
    }
  });

  test('a read-only dashboard works below a path of a proxy', async (t) => {
    const proxy = createServer((asked, answer) => {
      if (!asked.url!.startsWith('/synod/')) return void answer.writeHead(404).end();
      const passed = request(shown.urlOf(2) + asked.url!.slice('/synod'.length), {
        method: asked.method,
        headers: asked.headers,
      });
      passed.on('response', (reply) => reply.pipe(answer.writeHead(reply.statusCode!, reply.headers)));
      asked.pipe(passed).on('error', () => answer.destroy());
    });
    t.after(() => proxy.close().closeAllConnections());
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    await page.goto(`http://127.0.0.1:${(proxy.address() as AddressInfo).port}/synod/#/${SHOWN_VIEWS.keys}`);
    await see('"replicas": 6');
    assert.equal(await page.getByRole('button', { name: /Edit|Delete|New key/ }).count(), 0);
  });

  test('100,000 keys are counted, paged and found', async (t) => {
    await open('watch?filter=many/');
    await see(/^live$/);
    await shown.addManyKeys(100_000);
    await see('100,000 changes');
    await open('keys');
    await see(/^100,000$/);
    const startedMs = performance.now();
    await button('many/').click();
    await see('000199');
    t.diagnostic(`the folder opened in ${Math.round(performance.now() - startedMs)} ms`);
    await button('Next').click();
    await see('000200');
    assert.ok((await page.locator('.branch').count()) < 250);
    await page.getByLabel('Filter by prefix').fill('many/09999');
    await link('099999').click();
    await seeRow(/created.*x$/);
  });

  test('when the leader is killed, its page leads to another member, and the page there shows the next leader', async (t) => {
    const leader = await shown.cluster.leader();
    const { name } = leader.options;
    const place = shown.cluster.members.indexOf(leader);
    const other = (place + 1) % 3;
    const doomed = await browser.newPage();
    t.after(() => doomed.close());
    await Promise.all([doomed.goto(shown.urlOf(place)), open('', other)]);
    await Promise.all([doomed.getByText('3 of 3').waitFor(), see('3 of 3')]);
    await leader.kill();
    await seeRow(new RegExp(`^${name}unreachable`));
    await seeRow(/^m\dleader/);
    assert.equal(
      await doomed.getByRole('link', { name: `Open m${other + 1}` }).getAttribute('href'),
      `${shown.urlOf(other)}/`,
    );
    await leader.start();
    await Promise.all([doomed.getByText('does not answer').waitFor({ state: 'detached' }), see('3 of 3')]);
  });

  test('with authentication a visitor signs in, and sees only what their roles permit', async () => {
    await shown.command('auth enable');
    await openKey('flags/new-basket');
    await signIn('guest');
    await see('The name or the password is wrong');
    await signIn('shop');
    await seeRow(/created/);
    await link('new-basket').waitFor();
    assert.deepEqual(await page.locator('.branch').allTextContents(), ['config/2', 'flags/1', 'new-basket']);
    assert.equal(await button('Delete').count(), 0);
    for (const [address, text] of [
      ['keys?path=greeting', 'Your roles do not permit this'],
      ['services', 'No services'],
      ['queues', 'No queues'],
      [SHOWN_VIEWS.queues, 'AccessDenied'],
      [SHOWN_VIEWS.files, 'needs the root role'],
      ['locks', 'No locks'],
      [SHOWN_VIEWS.folder, 'needs the root role'],
      ['backups', 'needs the role root'],
    ] as const) {
      await open(address);
      await see(text);
    }
    await button('Sign out').click();
    await see('Sign in to Synod');
  });

  test('without a majority a visitor can still sign in, and learns why there is no leader', async () => {
    for (const member of shown.cluster.members.slice(1)) await member.kill();
    await open('');
    await signIn('root');
    await see(/there is no leader: .* m2 and m3 are missing.*Start m2 and m3/);
  });
});
