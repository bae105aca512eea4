/** A page of another origin uploads with a form that boto3 has signed, and shows the result. `SYNOD_SCREENSHOTS` names a folder for pictures. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { launchChromium } from '../../harness/chromium.ts';
import { pythonPackages } from '../../harness/paths.ts';
import type { DoorCluster } from './served-cluster.ts';

interface SignedForm {
  readonly url: string;
  readonly fields: Record<string, string>;
}

const SIGN = `import boto3, json, sys
fields = json.loads(sys.argv[1])
conditions = [{name: value} for name, value in fields.items()] + [["content-length-range", 1, 1000000]]
print(json.dumps(boto3.client("s3").generate_presigned_post("browser", "up/$" "{filename}", fields, conditions)))`;
const CORS =
  '<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>POST</AllowedMethod></CORSRule></CORSConfiguration>';

export async function uploadInBrowser(doors: DoorCluster): Promise<void> {
  const sign = async (fields: object): Promise<SignedForm> =>
    JSON.parse(
      await doors.run(['python3', '-c', SIGN, JSON.stringify(fields)], {
        PYTHONPATH: pythonPackages('files'),
      }),
    );
  const s3 = doors.s3[0]!;
  let html = '';
  const application = createServer(({ url = '' }, response) => {
    const key = new URLSearchParams(url.split('?')[1]).get('key');
    const images = [key, 'private.png'].map(
      (name) => `<p>${name}<p><img src="http://${s3.host}/browser/${name}" alt="not public">`,
    );
    response.setHeader('content-type', 'text/html; charset=utf-8').end(key === null ? html : images.join(''));
  }).listen(0, '127.0.0.1');
  await once(application, 'listening');
  const origin = `http://localhost:${(application.address() as AddressInfo).port}`;
  const browser = await launchChromium();
  try {
    await s3.ok('PUT /browser');
    const { url, fields } = await sign({
      acl: 'public-read',
      'Content-Type': 'image/png',
      success_action_redirect: `${origin}/done`,
    });
    const inputs = Object.entries(fields).map(
      ([name, value]) => `<input type="hidden" name="${name}" value="${value}">`,
    );
    html = `<form action="${url}" method="post" enctype="multipart/form-data" style="background: gold; padding: 2em">${inputs.join('')}<input type="file" name="file"><button name="send">Upload</button></form>`;
    const page = await browser.newPage({ viewport: { width: 640, height: 360 } });
    await page.goto(origin);
    const buffer = await page.locator('form').screenshot();
    await s3.ok('PUT /browser/private.png', { 'content-type': 'image/png' }, buffer);
    await page.setInputFiles('[type=file]', { name: 'Grüße 1.png', mimeType: 'image/png', buffer });
    await page.click('button');
    await page.waitForURL(/done\?bucket=browser/);
    await keepPicture(page, 'public-image');
    assert.deepEqual(await page.evaluate('[...document.images].map((image) => image.naturalWidth > 0)'), [
      true,
      false,
    ]);

    await page.goto(origin);
    // Playwright decodes a buffer in the page, at about 2 MB a second. A path costs nothing.
    const largeFile = join(doors.directory, 'large.png');
    await writeFile(largeFile, Buffer.alloc(30_000_000));
    await page.setInputFiles('[type=file]', largeFile);
    await page.click('button');
    await page.waitForURL(url);
    await keepPicture(page, 'too-large');
    assert.match(await page.content(), /EntityTooLarge/);

    await s3.ok('PUT /browser?cors', {}, CORS);
    await page.goto(origin);
    const statuses = await page.evaluate(
      async ({ url, fields }) => {
        const send = async (bytes: number) => {
          const body = new FormData();
          for (const [name, value] of Object.entries(fields)) body.set(name, value);
          body.set(
            'file',
            new Blob(['<title>safe</title><script>document.title = "ran"</script>'.padEnd(bytes)]),
            'page.html',
          );
          return (await fetch(url, { method: 'POST', body })).status;
        };
        return [await send(0), await send(30_000_000)];
      },
      await sign({ acl: 'public-read', 'Content-Type': 'text/html' }),
    );
    assert.deepEqual(statuses, [204, 400]);
    await page.goto(`${url}/up/page.html`);
    assert.equal(await page.title(), 'safe');
  } finally {
    await browser.close();
    application.close();
  }
}

async function keepPicture(page: Page, name: string): Promise<void> {
  const folder = process.env['SYNOD_SCREENSHOTS'];
  if (folder !== undefined) await page.screenshot({ path: join(folder, `${name}.png`) });
}
