/** A client's connection to PostgreSQL, for a member's own statements and for `synod postgres`. One request at a time. */

import type { Duplex } from 'node:stream';
import { MessageStream } from './message-stream.ts';
import {
  ANSWER,
  AUTHENTICATION,
  counted,
  executeMessages,
  message,
  parseMessage,
  REQUEST,
  readFailure,
  readRow,
  type SqlFailure,
  type StartupRequest,
  SYNC,
  startupMessage,
  type WireMessage,
} from './messages.ts';
import { SCRAM_MECHANISM, ScramLogin, type ScramSecret } from './scram.ts';

export class SqlConnection extends MessageStream {
  /** What a request to cancel a statement of this session must name, in hex. */
  cancelKey = '';

  /**
   * Logs in. Destroys the stream if that fails.
   * @param withoutScram answers a request for another kind of login, if it can
   */
  static async open(
    stream: Duplex,
    startup: StartupRequest,
    secret?: ScramSecret,
    withoutScram?: (request: Buffer) => string | undefined,
  ): Promise<SqlConnection> {
    const connection = new SqlConnection(stream);
    try {
      stream.write(startupMessage(startup));
      for (;;) {
        const { type, body } = await connection.next();
        if (type === ANSWER.ready) return connection;
        if (type === ANSWER.cancelKey) connection.cancelKey = body.toString('hex');
        if (type !== ANSWER.authentication) continue;
        const answer = withoutScram?.(body);
        if (answer === undefined) await connection.authenticate(body.readInt32BE(), secret);
        else stream.write(message(REQUEST.password, answer));
      }
    } catch (error) {
      stream.destroy();
      throw error;
    }
  }

  /** The rows of all results. @throws SqlFailure (as a rejection) */
  query(sql: string, ...values: readonly string[]): Promise<string[][]> {
    if (values.length === 0) return this.exchange(message(REQUEST.query, sql));
    return this.exchange(parseMessage('', sql), executeMessages('', values), SYNC);
  }

  /** The first row. Rejects if there is none. */
  async row(sql: string, ...values: readonly string[]): Promise<string[]> {
    const [row] = await this.query(sql, ...values);
    if (row === undefined) throw new Error('PostgreSQL has answered without a row');
    return row;
  }

  /** The first value of the first row, or the empty string. */
  async value(sql: string, ...values: readonly string[]): Promise<string> {
    return (await this.query(sql, ...values))[0]?.[0] ?? '';
  }

  /** Sends messages, and resolves to the rows that they give. */
  async exchange(...requests: readonly Buffer[]): Promise<string[][]> {
    const answers = await this.answersTo(...requests);
    return answers.filter(({ type }) => type === ANSWER.row).map(({ body }) => readRow(body));
  }

  /** Sends messages, and reads until the server is ready again. */
  async answersTo(...requests: readonly Buffer[]): Promise<WireMessage[]> {
    this.stream.write(Buffer.concat(requests));
    const answers: WireMessage[] = [];
    let failure: SqlFailure | undefined;
    for (;;) {
      const answer = await this.nextOfAnyType().catch((error) => Promise.reject(failure ?? error));
      if (answer.type === ANSWER.ready) break;
      if (answer.type === ANSWER.error) failure = readFailure(answer.body);
      answers.push(answer);
    }
    if (failure !== undefined) throw failure;
    return answers;
  }

  close(): void {
    if (this.stream.writable) this.stream.write(message(REQUEST.terminate));
    this.stream.destroy();
  }

  private async authenticate(method: number, secret: ScramSecret | undefined): Promise<void> {
    if (method === AUTHENTICATION.ok) return;
    if (method !== AUTHENTICATION.sasl || secret === undefined)
      throw new Error(`the server asks for a kind of login that is not supported here (${method})`);
    const login = new ScramLogin();
    this.stream.write(message(REQUEST.password, SCRAM_MECHANISM, counted(login.first)));
    const challenge = (await this.next()).body.toString('utf8', 4);
    this.stream.write(message(REQUEST.password, Buffer.from(login.final(challenge, secret))));
    login.verify((await this.next()).body.toString('utf8', 4));
  }
}
