/** The dashboard as a tool for an application's jobs, schedules and files, in Chromium. `SYNOD_SCREENSHOTS` names a directory for pictures. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { after, afterEach, before, describe, test } from 'node:test';
import { until } from '@synod/network/test/until.ts';
import { connect, type Synod } from '@synod/sdk';
import type { Browser, Locator, Page } from 'playwright-core';
import { collectProblems, launchChromium } from '../../harness/chromium.ts';
import { target } from '../../harness/target.ts';
import { ShownCluster } from './shown-cluster.ts';

let browser: Browser;
let page: Page;
let shown: ShownCluster;
let shop: Synod;
let problems: string[];

const open = (address: string, place = 0) => page.goto(`${shown.urlOf(place)}/#/${address}`);
const see = (text: string | RegExp) => page.getByText(text).first().waitFor();
const row = (hasText: string | RegExp): Locator => page.locator('tr', { hasText }).first();
const press = (name: string, within: Page | Locator = page) =>
  within.getByRole('button', { name, exact: true }).first().click();

async function pressAndConfirm(name: string, within: Page | Locator = page): Promise<void> {
  await press(name, within);
  await press(name, page.getByRole('dialog'));
  await page.getByRole('dialog').waitFor({ state: 'detached' });
}

async function shoot(name: string): Promise<void> {
  const directory = process.env['SYNOD_SCREENSHOTS'];
  if (directory) await page.screenshot({ path: `${directory}/${name}.png` });
}

async function downloaded(from: Locator): Promise<Buffer> {
  const [download] = await Promise.all([page.waitForEvent('download'), press('Download', from)]);
  return await readFile(await download.path());
}

describe('the dashboard of an application', { skip: target.name === 'etcd' }, () => {
  before(async () => {
    browser = await launchChromium();
    page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
    page.setDefaultTimeout(90_000);
    problems = collectProblems(page);
    shown = await ShownCluster.start({ hasPostgres: false });
    shop = await connect({ endpoints: shown.cluster.endpoints.split(','), prefix: 'shop/' });
  });
  afterEach(() => assert.deepEqual(problems.splice(0), []));
  after(async () => {
    await browser?.close();
    await shop?.close();
    await shown?.destroy();
  });

  test('dead letters show with their errors, and are retried or deleted', async () => {
    await shown.command('queue create mail-dead');
    await shown.command('queue create mail --attempts 1 --dead-letter-queue mail-dead');
    const mail = shown.synod.queue('mail');
    let isMended = false;
    await mail.work(async () => {
      if (!isMended) throw new Error('<b>The mailbox is full</b>');
      return { sent: true };
    });
    for (const order of [1, 2, 3, 4]) await mail.send({ order }, { id: `order-${order}` });
    await until(async () => (await mail.job('order-4'))?.state === 'failed');
    await open('');
    await see(/The queue mail has \d dead letter/);
    await page.getByRole('link', { name: 'Show' }).click();
    await row(/order-4.*<b>The mailbox is full/).waitFor();
    await shoot('queue');
    isMended = true;
    await press('Retry', row('order-1'));
    await until(async () => (await mail.job('order-1'))?.state === 'done');
    await pressAndConfirm('Delete', row('order-2'));
    assert.equal(await mail.job('order-2'), undefined);
    await pressAndConfirm('Pause');
    await pressAndConfirm('Retry all');
    await page.locator('.card', { hasText: /^Jobs/ }).getByText('order-4').waitFor();
    await press('Resume');
    await page.getByLabel('Id of a job').fill('order-4');
    await press('Find');
    await see('"sent": true');
    await shoot('job');
  });

  test('jobs show by state and in pages, with their rules, and a recurring job is deleted', async () => {
    const bills = shown.synod.queue('bills', { concurrency: 2, rateLimit: { count: 100 } });
    const numbers = Array.from({ length: 51 }, (_, at) => 100 + at);
    await bills.sendMany(numbers.map((data) => ({ data, id: `bill-${data}` })));
    await bills.send('<b>late', {
      id: 'late',
      delayMs: 3_600_000,
      attempts: 3,
      backoffSeconds: [90, 300],
      timeoutSeconds: 7_200,
    });
    for (const number of numbers)
      await bills.setRecurring(`<i>${number}`, '<b>monthly', { pattern: '0 3 1 1 *' });
    await open('queues?queue=bills');
    await see('at most 2 running');
    await row('bill-149').waitFor();
    await shoot('jobs');
    await page.getByRole('link', { name: 'Next page' }).click();
    await row('bill-150').waitFor();
    await press('recurring');
    await row('<i>149').waitFor();
    await page.getByRole('link', { name: 'Next page' }).click();
    await row(/0 3 1 1 \* UTC<i>150"<b>monthly/).waitFor();
    await shoot('recurring');
    await pressAndConfirm('Delete');
    await see('No recurring jobs on this page');
    await press('delayed');
    await row('<b>late').getByRole('link').click();
    await see(/Attempts allowed3Backoff90 s, 5 minTimeout2 h/);
    await shoot('rules');
  });

  test('a cluster of version 13 shows the first messages of a queue', async () => {
    await shown.synod.queue('older').send('hello');
    await using older = await browser.newPage();
    await older.route('**/overview', async (route) =>
      route.fulfill({ json: { ...(await (await route.fetch()).json()), clusterVersion: 13 } }),
    );
    await older.goto(`${shown.urlOf(0)}/#/queues?queue=older`);
    await older.locator('tr', { hasText: /^ready.*hello/ }).waitFor();
    await older.unrouteAll({ behavior: 'ignoreErrors' });
  });

  test('a schedule below a prefix runs now, and the overview tells of failed and forsaken ones', async () => {
    await shop.schedule('0 3 1 1 *', () => Promise.reject(new Error('The printer is on fire')), {
      name: 'report',
    });
    await shown.synod.put('old:schedules/sweep/pattern', '0 * * * * UTC');
    await shown.synod.put('old:schedules/sweep/decided', '2020-01-01T00:00:00.000Z');
    await open('schedules');
    await pressAndConfirm('Run now', page.locator('.card', { hasText: 'shop/report' }));
    await row(/^failed.*asked for.*The printer is on fire/).waitFor();
    await shoot('schedules');
    await open('');
    await see('The last run of the schedule shop/report failed.');
    await see('No process runs the schedule old:sweep.');
    await shoot('overview');
  });

  test('topics show their queues, and a lock below a prefix is no election', async () => {
    await shown.synod.topic('orders').subscribe('review', { filter: { total: [{ numeric: ['>', 100] }] } });
    await open('topics');
    await row(/^review.*numeric/).waitFor();
    await shoot('topics');
    await shop.lock('deploy', { value: 'runner-1' });
    await open('locks');
    await row(/^holds.*runner-1/).waitFor();
  });

  test('a file is uploaded, downloaded, deleted, and restored from the trash and from a snapshot', async () => {
    const name = 'ü <b>.html';
    const buffer = Buffer.concat([Buffer.from('<script>alert(1)</script>'), randomBytes(3_000_000)]);
    const upload = (bytes: Buffer) =>
      page.locator('input[type=file]').setInputFiles({ name, mimeType: 'text/html', buffer: bytes });
    const entry = row(name);
    const tab = async (title: string, heading: string | RegExp = title) => {
      await press(title);
      await page.getByRole('heading', { name: heading, level: 2 }).waitFor();
    };
    await shown.command('files bucket site');
    await open('files?bucket=site');
    await upload(buffer);
    assert.ok(buffer.equals(await downloaded(entry)));
    await shoot('folder');
    await pressAndConfirm('Delete', entry);
    await see('No files');
    await tab('Trash');
    await shoot('trash');
    await pressAndConfirm('Restore', entry);
    await tab('Snapshots');
    await page.getByLabel('Name of the snapshot').fill('friday');
    await press('Take a snapshot');
    await row('friday').waitFor();
    await shoot('snapshots');
    await tab('Content', 'site/');
    await upload(Buffer.from('new'));
    await press('Replace');
    await row(/html3 B/).waitFor();
    await tab('Snapshots');
    await pressAndConfirm('Restore', row('friday'));
    await pressAndConfirm('Delete', row('friday'));
    await tab('Content', 'site/');
    assert.ok(buffer.equals(await downloaded(entry)));
  });

  test('a download is no page, and a read-only dashboard changes nothing', async () => {
    const post = (name: string, request: object) =>
      fetch(`${shown.urlOf(2)}/api/v1/${name}`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify(request),
      });
    const file = { bucket: 'site', key: 'ü <b>.html', snapshot: '', revision: 0 };
    const { ticket } = (await (await post('downloadTicket', file)).json()) as { ticket: string };
    const { headers, body } = await fetch(`${shown.urlOf(2)}/api/v1/transfer?${ticket}`);
    await body?.cancel();
    assert.equal(headers.get('content-type'), 'application/octet-stream');
    assert.match(headers.get('content-disposition')!, /^attachment/);
    for (const name of ['uploadTicket', 'removeFile', 'deleteSnapshot', 'removeFailedJobs', 'runSchedule'])
      assert.match(await (await post(name, file)).text(), /--dashboard-allow=edit/);
  });
});
