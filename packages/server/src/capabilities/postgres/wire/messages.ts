/** Messages of PostgreSQL's protocol, version 3: a type byte, a length that counts itself, and a body. */
import { StacklessError } from '../../../base/runtime/stackless-error.ts';

export interface WireMessage {
  readonly type: string;
  readonly body: Buffer;
}

export const HEADER_BYTES = 5;

/** The first message of a connection has no type. It begins with one of these numbers. */
export const OPENING = { version3: 196_608, cancel: 80_877_102, tls: 80_877_103, gss: 80_877_104 } as const;

/** Types of messages to a server. */
export const REQUEST = {
  query: 'Q',
  parse: 'P',
  bind: 'B',
  describe: 'D',
  execute: 'E',
  sync: 'S',
  call: 'F',
  password: 'p',
  copyFail: 'f',
  terminate: 'X',
} as const;

/** Types of messages from a server. */
export const ANSWER = {
  authentication: 'R',
  parameter: 'S',
  cancelKey: 'K',
  ready: 'Z',
  parsed: '1',
  parameterTypes: 't',
  columns: 'T',
  noColumns: 'n',
  row: 'D',
  complete: 'C',
  error: 'E',
  notice: 'N',
  notification: 'A',
  copyIn: 'G',
  copyBoth: 'W',
} as const;

/** Types of messages in both directions. */
export const COPY = { data: 'd', done: 'c' } as const;

export const AUTHENTICATION = { ok: 0, sasl: 10, saslContinue: 11, saslFinal: 12 } as const;

export const SQL_STATE = {
  success: '00000',
  outcomeUnknown: '08007',
  protocolViolation: '08P01',
  notSupported: '0A000',
  readOnly: '25006',
  notAuthorized: '28000',
  noPrivilege: '42501',
  diskFull: '53100',
  tooManyConnections: '53300',
  limitExceeded: '54000',
  wrongState: '55000',
  cancelled: '57014',
  shutdown: '57P01',
  cannotConnectNow: '57P03',
} as const;

/** An error with an SQLSTATE, from PostgreSQL or for a client. */
export class SqlFailure extends StacklessError {
  readonly code: string;

  constructor(code: string, text: string) {
    super(text);
    this.code = code;
  }
}

/** Whether PostgreSQL has refused a transaction id, which it does near a wraparound. */
export function isWraparoundStop(error: unknown): boolean {
  return error instanceof SqlFailure && error.code === SQL_STATE.limitExceeded;
}

/** Strings get the zero byte that ends them. */
export function message(type: string, ...parts: readonly (Uint8Array | string)[]): Buffer {
  let length = 4;
  for (const part of parts) length += typeof part === 'string' ? Buffer.byteLength(part) + 1 : part.length;
  const bytes = Buffer.allocUnsafe(type.length + length);
  let at = bytes.writeUInt32BE(length, bytes.write(type));
  for (const part of parts) {
    if (typeof part === 'string') at += bytes.write(`${part}\0`, at);
    else {
      bytes.set(part, at);
      at += part.length;
    }
  }
  return bytes;
}

export function int16(value: number): Buffer {
  return int32(value).subarray(2);
}

export function int32(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(4);
  bytes.writeUInt32BE(value >>> 0);
  return bytes;
}

export function int64(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(8);
  bytes.writeBigUInt64BE(BigInt(value));
  return bytes;
}

/** A value after its length. */
export function counted(text: string): Buffer {
  return Buffer.concat([int32(Buffer.byteLength(text)), Buffer.from(text)]);
}

export interface StartupRequest {
  readonly version: number;
  /** One character for each byte, because the client has not named its encoding yet. */
  readonly parameters: Readonly<Record<string, string>>;
  /** Where the proxy got it from, for the log. It is not sent to PostgreSQL. */
  readonly client?: { readonly host: string; readonly port: number | undefined } | undefined;
}

export function startupMessage({ version, parameters }: StartupRequest): Buffer {
  const words = [...Object.entries(parameters).flat(), ''];
  return message('', int32(version), Buffer.from(`${words.join('\0')}\0`, 'latin1'));
}

/** As in PostgreSQL, the last value of a name counts. @throws SqlFailure */
export function readStartup(body: Buffer): StartupRequest {
  const version = body.readUInt32BE(0);
  if (version >>> 16 !== 3)
    throw new SqlFailure(
      SQL_STATE.notSupported,
      `protocol ${version >>> 16} is not supported: use version 3`,
    );
  const text = body.toString('latin1', 4);
  if (!/^([^\0]+\0[^\0]*\0)*\0$/.test(text))
    throw new SqlFailure(
      SQL_STATE.protocolViolation,
      'the startup message is not a list of names and values',
    );
  const pairs = Array.from(text.matchAll(/([^\0]+)\0([^\0]*)\0/g), ([, name, value]) => [name, value]);
  // postgres.js 3 sends this option of DATABASE_URL to the server, and PostgreSQL would refuse the connection.
  return { version, parameters: Object.fromEntries(pairs.filter(([name]) => name !== 'sslrootcert')) };
}

export function report(
  severity: 'FATAL' | 'ERROR' | 'WARNING' | 'NOTICE',
  code: string,
  text: string,
): Buffer {
  const type = severity === 'FATAL' || severity === 'ERROR' ? ANSWER.error : ANSWER.notice;
  return message(type, `S${severity}`, `V${severity}`, `C${code}`, `M${text}`, '');
}

/** The last message of a connection that ends with this error. */
export function fatal(error: Error): Buffer {
  return report(
    'FATAL',
    error instanceof SqlFailure ? error.code : SQL_STATE.cannotConnectNow,
    error.message,
  );
}

export function readFailure(body: Buffer): SqlFailure {
  const fields = body.toString().split('\0');
  const field = (letter: string): string => fields.find((one) => one.startsWith(letter))?.slice(1) ?? '';
  return new SqlFailure(field('C'), field('M'));
}

/** The values of a row as text. NULL is the empty string. */
export function readRow(body: Buffer): string[] {
  const values: string[] = [];
  for (let at = 2; at < body.length; ) {
    const end = at + 4 + Math.max(0, body.readInt32BE(at));
    values.push(body.toString('utf8', at + 4, end));
    at = end;
  }
  return values;
}

const TEXT_TYPE = 25;

/** A result of one row of text. */
export function singleRow(row: Readonly<Record<string, string | number>>): Buffer {
  const names = Object.keys(row);
  const textColumn = [int32(0), int16(0), int32(TEXT_TYPE), int16(-1), int32(-1), int16(0)];
  return Buffer.concat([
    message(ANSWER.columns, int16(names.length), ...names.flatMap((name) => [name, ...textColumn])),
    message(ANSWER.row, int16(names.length), ...Object.values(row).map((value) => counted(String(value)))),
    message(ANSWER.complete, 'SELECT 1'),
  ]);
}

export function parseMessage(name: string, sql: string, types: readonly number[] = []): Buffer {
  return message(REQUEST.parse, name, sql, int16(types.length), ...types.map(int32));
}

/** Asks for the parameters and the columns of a prepared statement. */
export function describeMessage(name: string): Buffer {
  return message(REQUEST.describe, Buffer.from('S'), name);
}

/** Runs a prepared statement with values in text form. */
export function executeMessages(name: string, values: readonly string[]): Buffer {
  return Buffer.concat([
    message(REQUEST.bind, '', name, int16(0), int16(values.length), ...values.map(counted), int16(0)),
    message(REQUEST.execute, '', int32(0)),
  ]);
}

export const SYNC = message(REQUEST.sync);
export const READY = message(ANSWER.ready, Buffer.from('I'));
