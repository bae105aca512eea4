/** Requests to Consul's HTTP API, for commands. Knows no command. */
import { fromJson } from '../calls/json.ts';

export interface ConsulPlace {
  readonly url: URL;
  readonly token: string | undefined;
}

/** The server refused a request, or could not be reached. The message is for the user. */
export class ConsulFailure extends Error {}

/** How long a server may take to answer. */
const TIMEOUT_MS = 60_000;

export class ConsulHttp {
  private readonly place: ConsulPlace;
  /** Whether the server has left something out of a list, because the token may not read it. */
  hasHidden = false;

  constructor(place: ConsulPlace) {
    this.place = place;
  }

  /** Undefined: there is no such thing. */
  async get(path: string): Promise<unknown> {
    const { status, text } = await this.send('GET', path);
    return status === 404 ? undefined : this.parsed(text);
  }

  /** Empty if there is no such thing. */
  async list<Item>(path: string): Promise<readonly Item[]> {
    const found = (await this.get(path)) ?? [];
    if (!Array.isArray(found)) throw this.notConsul();
    return found;
  }

  async put(path: string, body: Uint8Array<ArrayBuffer>): Promise<unknown> {
    return this.parsed((await this.send('PUT', path, body)).text);
  }

  private parsed(text: string): unknown {
    try {
      return fromJson(text);
    } catch {
      throw this.notConsul();
    }
  }

  private notConsul(): ConsulFailure {
    return new ConsulFailure(
      `${this.place.url.origin} does not answer as Consul's HTTP API does: check the port`,
    );
  }

  private async send(
    method: string,
    path: string,
    body?: Uint8Array<ArrayBuffer>,
  ): Promise<{ readonly status: number; readonly text: string }> {
    const { url, token } = this.place;
    const address = new URL(path, url);
    const fail = (error: Error): never => {
      const cause = error.cause instanceof Error ? error.cause.message : error.message;
      throw new ConsulFailure(`${url.origin} does not answer: ${cause}`);
    };
    const answer = await fetch(address, {
      method,
      ...(body === undefined ? {} : { body }),
      headers: token === undefined ? {} : { 'x-consul-token': token },
      signal: AbortSignal.timeout(TIMEOUT_MS),
    }).catch(fail);
    const text = await answer.text().catch(fail);
    this.hasHidden ||= answer.headers.has('x-consul-results-filtered-by-acls');
    // 404 without a text is Consul's answer about an absent key.
    if (answer.ok || (answer.status === 404 && text === '')) return { status: answer.status, text };
    throw new ConsulFailure(
      `${method} ${address.origin}${address.pathname}: ${answer.status} ${text.trim()}`,
    );
  }
}
