/** Looks at an HTTP page, as often redirected as browsers allow. */
import { type IncomingMessage, request, STATUS_CODES } from 'node:http';
import { unescape as percentDecoded } from 'node:querystring';
import { type CheckTask, placeOf } from './check-plan.ts';
import type { CheckResult, RunTools } from './check-result.ts';

type HttpTask = Extract<CheckTask, { kind: 'http' }>;

const REDIRECTS_MAX = 10;
/** A redirect to another host or port does not get these headers. */
const PRIVATE_HEADERS = /^(host|authorization|cookie)$/i;
const DEFAULT_HEADERS = {
  'User-Agent': 'Consul Health Check',
  Accept: 'text/plain, text/*, */*',
  Connection: 'close',
};

export async function checkHttp(task: HttpTask, tools: RunTools): Promise<CheckResult> {
  const { response, body } = await follow(task, tools);
  const code = response.statusCode ?? 0;
  const status = code >= 200 && code < 300 ? 'passing' : code === 429 ? 'warning' : 'critical';
  const said = `${code} ${STATUS_CODES[code] ?? response.statusMessage ?? ''}`.trim();
  return { status, output: `HTTP ${task.method} ${withoutPassword(task.url)}: ${said} Output: ${body}` };
}

/** Every reader of the catalogue sees the output. */
function withoutPassword(text: string): string {
  if (!text.includes('@')) return text;
  const url = new URL(text);
  if (url.password !== '') url.password = '***';
  return url.href;
}

async function follow(first: HttpTask, tools: RunTools): Promise<Page> {
  let task = first;
  for (let redirects = 0; ; redirects++) {
    const page = await ask(task, tools);
    const { statusCode = 0, headers } = page.response;
    const isRedirect = [301, 302, 303, 307, 308].includes(statusCode) && headers.location !== undefined;
    if (!isRedirect || !task.followsRedirects) return page;
    if (redirects === REDIRECTS_MAX) throw new Error(`stopped after ${REDIRECTS_MAX} redirects`);
    const url = new URL(headers.location!, task.url);
    if (!/^https?:$/.test(url.protocol)) throw new Error(`redirected to ${url.protocol}, which is not HTTP`);
    const keepsMethod = statusCode >= 307 || task.method === 'GET' || task.method === 'HEAD';
    const isSameHost = url.host === new URL(task.url).host;
    const kept = Object.entries(task.headers).filter(([name]) => isSameHost || !PRIVATE_HEADERS.test(name));
    task = {
      ...task,
      url: url.href,
      headers: Object.fromEntries(kept),
      ...(keepsMethod ? {} : { method: 'GET', body: '' }),
    };
  }
}

interface Page {
  readonly response: IncomingMessage;
  /** The end of it. */
  readonly body: string;
}

async function ask(task: HttpTask, { dialer, signal, outputBytesMax }: RunTools): Promise<Page> {
  const url = new URL(task.url);
  const isSecure = url.protocol === 'https:';
  const socket = await dialer.open(placeOf(task)!, signal, {
    tls: isSecure ? task.tls : undefined,
    protocols: ['http/1.1'],
  });
  return await new Promise<Page>((resolve, reject) => {
    const asked = request({
      createConnection: () => socket,
      method: task.method,
      path: url.pathname + url.search,
      auth: url.username + url.password === '' ? null : percentDecoded(`${url.username}:${url.password}`),
      headers: {
        Host: url.host,
        ...DEFAULT_HEADERS,
        ...Object.fromEntries(Object.entries(task.headers).map(([name, values]) => [name, [...values]])),
        ...(task.body === '' ? {} : { 'Content-Length': Buffer.byteLength(task.body) }),
      },
      signal,
    });
    asked.on('error', reject);
    // Without a listener, Node closes the connection and reports nothing.
    for (const event of ['upgrade', 'connect'])
      asked.on(event, (response: IncomingMessage) => resolve({ response, body: '' }));
    asked.on('response', (response) => {
      let body = Buffer.alloc(0);
      response.on('error', reject);
      response.on('data', (chunk: Buffer) => {
        // Only the end of a long page is kept.
        body = Buffer.concat([body, chunk]).subarray(-outputBytesMax);
      });
      response.on('end', () => resolve({ response, body: body.toString() }));
    });
    asked.end(task.body);
  }).finally(() => socket.destroy());
}
