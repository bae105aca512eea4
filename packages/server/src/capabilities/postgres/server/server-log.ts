/** Puts clients' addresses into PostgreSQL's log. The server sees only the member, and calls every client `[local]`. */
import type { Socket } from 'node:net';
import { QUESTION_MS } from '../settings/limits.ts';
import { MessageScanner } from '../wire/message-scanner.ts';
import { ANSWER, readFailure, type StartupRequest } from '../wire/messages.ts';

const DEFAULT_PREFIX = '[%p] %q%u@%d from %r ';
const SEVERITY = /(DEBUG|INFO|NOTICE|WARNING|ERROR|LOG|FATAL|PANIC|DETAIL|HINT|QUERY|CONTEXT|STATEMENT): {2}/;

export class ServerLog {
  /** For `log_line_prefix`. A line that names a client also has the process id, by which the client is found. */
  readonly prefix: string;
  private readonly printed: (line: string) => void;
  /** By the id of their process. */
  private readonly addresses = new Map<number, { readonly text: string }>();

  constructor(printed: (line: string) => void, prefix = DEFAULT_PREFIX) {
    this.printed = printed;
    this.prefix = /%-?\d*[hr]/.test(prefix) && !prefix.includes('[%p]') ? `[%p] ${prefix}` : prefix;
  }

  print(line: string): void {
    const address = this.addresses.get(Number(/\[(\d+)\]/.exec(line)?.[1]));
    const at = line.indexOf('[local]');
    const isInPrefix = at >= 0 && at < line.search(SEVERITY);
    this.printed(address !== undefined && isInPrefix ? line.replace('[local]', address.text) : line);
  }

  /** Watches a login, whose answers name the session's process. Leaves the socket paused. */
  follow(socket: Socket, { client, parameters }: StartupRequest): void {
    if (client === undefined) return;
    const address = { text: /%-?\d*r/.test(this.prefix) ? `${client.host}(${client.port})` : client.host };
    const scanner = new MessageScanner([ANSWER.cancelKey, ANSWER.error], (type, body) => {
      const { user, database = user } = parameters;
      // PostgreSQL's own line cannot be told from those of other logins.
      if (type === ANSWER.error)
        this.printed(`${user}@${database} from ${address.text} is refused: ${readFailure(body).message}`);
      if (type !== ANSWER.cancelKey) return;
      socket.off('data', scan);
      const id = body.readUInt32BE();
      this.addresses.set(id, address);
      const forget = (): unknown => this.addresses.get(id) === address && this.addresses.delete(id);
      // The last lines of a session come after its end.
      socket.once('close', () => setTimeout(forget, QUESTION_MS).unref());
    });
    const scan = (chunk: Buffer): void => scanner.scan(chunk);
    socket.pause().on('data', scan);
  }
}

/** The line from its severity on, if that is FATAL or PANIC. */
export function complaintIn(line: string): string | undefined {
  const at = line.startsWith('\t') ? -1 : line.search(SEVERITY);
  return at >= 0 && /^(FATAL|PANIC)/.test(line.slice(at)) ? line.slice(at) : undefined;
}
