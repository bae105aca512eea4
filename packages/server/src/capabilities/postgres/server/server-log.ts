/** Passes PostgreSQL's log on, without passwords and with clients' addresses. The server sees only the member, and calls every client `[local]`. */
import type { Socket } from 'node:net';
import { QUESTION_MS } from '@synod/coordination/postgres/limits.ts';
import { MessageScanner } from '../wire/message-scanner.ts';
import { ANSWER, readFailure, type StartupRequest } from '../wire/messages.ts';
import { HIDDEN, withoutSqlPasswords } from './log-passwords.ts';

const DEFAULT_PREFIX = '[%p] %q%u@%d from %r ';
const SEVERITY = /(DEBUG|INFO|NOTICE|WARNING|ERROR|LOG|FATAL|PANIC|DETAIL|HINT|QUERY|CONTEXT|STATEMENT): {2}/;
/** These go on with the report of the line before. */
const FURTHER_PART = /^(DETAIL|HINT|QUERY|CONTEXT|STATEMENT):/;
/** The server writes a report at once, so it is whole after this silence. */
const REPORT_END_MS = 20;
/** A longer report is printed in pieces, so that it does not hold the thread. */
const HELD_LENGTH_MAX = 65_536;

export class ServerLog {
  /** For `log_line_prefix`. A line that names a client also has the process id, by which the client is found. */
  readonly prefix: string;
  private readonly printed: (line: string) => void;
  /** By the id of their process. */
  private readonly addresses = new Map<number, { readonly text: string }>();
  /** The parts of the last report, which is not printed yet. A text may have several lines. */
  private readonly report: { readonly prefix: string; text: string }[] = [];
  /** Whether what was printed last may have a password, which a further line could go on with. */
  private wasSecret = true;
  private readonly silence = setTimeout(() => this.flush(), REPORT_END_MS).unref();

  constructor(printed: (line: string) => void, prefix = DEFAULT_PREFIX) {
    this.printed = printed;
    this.prefix = /%-?\d*[hr]/.test(prefix) && !prefix.includes('[%p]') ? `[%p] ${prefix}` : prefix;
  }

  print(line: string): void {
    this.silence.refresh();
    if (line.startsWith('\t')) {
      if ((this.report.at(-1)?.text.length ?? 0) > HELD_LENGTH_MAX) this.flush();
      const part = this.report.at(-1);
      if (part !== undefined) part.text += `\n${line}`;
      else if (this.wasSecret) this.printed(`\t${HIDDEN}`);
      else this.report.push({ prefix: '', text: line });
      return;
    }
    const at = Math.max(0, line.search(SEVERITY));
    const [prefix, text] = [line.slice(0, at), line.slice(at)];
    if (!FURTHER_PART.test(text)) this.flush();
    const address = this.addresses.get(Number(/\[(\d+)\]/.exec(prefix)?.[1]));
    this.report.push({ prefix: prefix.replace('[local]', address?.text ?? '[local]'), text });
  }

  /** Prints the last report now. */
  flush(): void {
    const parts = this.report.splice(0);
    const given = parts.map(({ text }) => text);
    const texts = withoutSqlPasswords(given);
    if (parts.length > 0) this.wasSecret = texts !== given;
    for (const [at, { prefix }] of parts.entries())
      for (const line of `${prefix}${texts[at]}`.split('\n')) this.printed(line);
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
