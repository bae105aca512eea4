/** HTTP/1.1 to one address, with or without TLS. */
import * as http from 'node:http';
import * as https from 'node:https';
import { type Answer, answerOf } from '../../../server/test/capabilities/files/door-client.ts';
import type { Access } from '../everything-on.ts';
import { hostAndPort, readTls } from './store.ts';

export class WebClient {
  private readonly request: typeof http.request;
  private readonly options: http.RequestOptions & { readonly agent: http.Agent };

  constructor(address: string, access: Access) {
    const { Agent, request } = access.tls === undefined ? http : https;
    this.request = request;
    this.options = { ...hostAndPort(address), agent: new Agent({ keepAlive: true, ...readTls(access) }) };
  }

  /** `line`: `PUT /path`. */
  send(line: string, headers: http.RequestOptions['headers'], body = ''): Promise<Answer> {
    const [method, path] = line.split(' ');
    const sent = this.request({ ...this.options, method, path, headers });
    return answerOf(sent.on('error', () => {}).end(body));
  }

  close(): void {
    this.options.agent.destroy();
  }
}

/** Rejects unless the request has succeeded, or has the status `allowed`. */
export async function successful(pending: Promise<Answer>, allowed?: number): Promise<Answer> {
  const answer = await pending;
  if (answer.status >= 300 && answer.status !== allowed) throw new Error(`${answer.status} ${answer.text}`);
  return answer;
}
