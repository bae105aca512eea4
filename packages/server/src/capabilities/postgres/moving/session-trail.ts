/**
 * What SQL may have left in a session that PostgreSQL does not list. A parameter such as `app.tenant` can be read only by
 * its name, so the names are collected. Strings and comments are searched too: a string may be run, and a name too many
 * does no harm.
 */
import { TRAIL_NAMES_MAX } from '@synod/coordination/postgres/limits.ts';

/** Where SQL may set a custom parameter. The pattern is valid in PostgreSQL too. */
export const SETS_PARAMETER =
  /set_config"?\s*(\(|\/\*|--)|(?<!\w)set(\s+session)?(\s*(\/\*|--)|(\s+"?|")(\w|%)+"?\s*\.|\s+%)/gi;

/** SQL that leaves state in the session which PostgreSQL does not show. The pattern is valid in PostgreSQL too. */
export const SETS_HIDDEN_STATE =
  /setseed"?\s*\(|(^|[;\0])\s*set\s+(session\s+)?seed\W|pg_replication_origin_session_setup/i;

const HIDDEN = 'may have set a random seed or a replication origin';
const COMPUTED = 'may have set a custom parameter whose name is computed';
const TOO_MANY = `has more than ${TRAIL_NAMES_MAX} custom parameters, or statements that set them`;

/** Each place is read this far, so the work is linear in the length of the SQL. */
const PLACE_CHARACTERS = 1_000;
const NAME = /^[\w.$]{1,200}$/;
const FIRST_ARGUMENT = /^set_config"?\s*\(\s*(?:e?('+)([\w.$]+)\1|\$(\d{1,4}))(?:::\w+)?\s*,/i;
const SET_COMMAND = /^set(?:\s+session\b)?(?:\s|\/\*[^*]*\*\/|--.*\n)*([\w.$"]+)(?:\s*=|\s+(?:to|from)\b)/i;
/** In other statements, such as PREPARE, `$1` is not a value of the Bind message. */
const TAKES_VALUES = /^[^\0]*\0(?:\s|\/\*[^*]*\*\/|--.*\n)*(?:select|with)\b/i;
const CALLED_NAME = /\b\w+(?="?\s*(?:\(|\/\*|--))/g;

export class SessionTrail {
  /** The custom parameters that may be set, in lower case. */
  readonly names = new Set<string>();
  /** Why the session cannot move, without a subject. */
  obstacle: string | undefined;
  /** The words before a parenthesis, in lower case. Undefined: the session may have called any function. */
  private called: Set<string> | undefined = new Set();
  /** By prepared statement: which of its values are names of parameters, counted from 1. */
  private readonly binders = new Map<string, ReadonlySet<number>>();
  /** False after the unnamed statement in `binders` was replaced. */
  private isUnnamedCurrent = false;

  /** @param isParse the text is the body of a Parse message, and begins with the statement's name */
  read(sql: string, isParse = false): void {
    for (const word of (this.called && sql.match(CALLED_NAME)) ?? []) {
      const name = word.toLowerCase();
      if (!this.called?.has(name)) this.called?.add(identifier(name));
    }
    if ((this.called?.size ?? 0) > TRAIL_NAMES_MAX) this.calledUnknown();
    if (isParse && sql.startsWith('\0')) this.isUnnamedCurrent = false;
    // EXECUTE gives a prepared statement its values without a Bind message.
    if (this.binders.size > Number(this.binders.has('')) && /\bexecute\b/i.test(sql))
      this.obstacle ??= COMPUTED;
    if (!/set/i.test(sql)) return;
    if (SETS_HIDDEN_STATE.test(sql)) this.obstacle ??= HIDDEN;
    const numbers = this.readPlaces(sql);
    if (numbers.length === 0) return;
    if (!isParse || !TAKES_VALUES.test(sql)) this.obstacle ??= COMPUTED;
    else if (this.binders.size >= TRAIL_NAMES_MAX) this.obstacle ??= TOO_MANY;
    else {
      const statement = identifier(sql.slice(0, sql.indexOf('\0')));
      this.isUnnamedCurrent ||= statement === '';
      // The server may refuse this statement, and keep an earlier one of its name.
      this.binders.set(statement, new Set([...(this.binders.get(statement) ?? []), ...numbers]));
    }
  }

  /** @param body of a Bind message. It may be cut short. */
  bind(body: Buffer): void {
    if (this.binders.size === 0) return;
    const start = body.indexOf(0) + 1;
    const end = body.indexOf(0, start);
    const numbers = this.binders.get(identifier(body.toString('latin1', start, end)));
    if (numbers === undefined || (start === end && !this.isUnnamedCurrent)) return;
    const values = boundValues(body.subarray(end + 1));
    if (values === undefined) this.obstacle ??= COMPUTED;
    else for (const number of numbers) this.add(values[number - 1]?.toString('latin1') ?? '');
  }

  /** The server has skipped a Parse message, so an earlier unnamed statement may still be there. */
  parseSkipped(): void {
    this.isUnnamedCurrent = true;
  }

  calledUnknown(): void {
    this.called = undefined;
  }

  mayHaveCalled(name: string): boolean {
    return /\W/.test(name) || (this.called?.has(name.toLowerCase()) ?? true);
  }

  /** @returns the numbers of the placeholders that stand for names */
  private readPlaces(sql: string): number[] {
    const numbers: number[] = [];
    for (const { index } of sql.matchAll(SETS_PARAMETER)) {
      if (this.obstacle !== undefined) break;
      const place = sql.slice(index, index + PLACE_CHARACTERS);
      const [, , literal, number] = FIRST_ARGUMENT.exec(place) ?? [];
      const name = literal ?? SET_COMMAND.exec(place)?.[1]?.replaceAll('"', '');
      if (name !== undefined) this.add(name);
      else if (isLocalCall(place)) continue;
      else if (number === undefined) this.obstacle = COMPUTED;
      else numbers.push(Number(number));
    }
    return numbers;
  }

  private add(spelled: string): void {
    const name = spelled.toLowerCase();
    if (name === 'seed') this.obstacle ??= HIDDEN;
    if (!name.includes('.') || this.names.has(name)) return;
    if (!NAME.test(name)) this.obstacle ??= COMPUTED;
    else if (this.names.size >= TRAIL_NAMES_MAX) this.obstacle ??= TOO_MANY;
    else this.names.add(detached(name));
  }
}

/** A part of a string keeps the whole string in memory. */
function detached(text: string): string {
  return Buffer.from(text, 'latin1').toString('latin1');
}

/** PostgreSQL tells names apart by their first 63 bytes. */
function identifier(name: string): string {
  return detached(name.slice(0, 63));
}

/** Whether the text begins with a call of `set_config` whose effect ends with the transaction. */
function isLocalCall(place: string): boolean {
  if (!/^set_config/i.test(place)) return false;
  let depth = 0;
  for (const { 0: token, index } of place.matchAll(/'[^']*'|[()]/g)) {
    if (token === '(') depth++;
    if (token === ')' && --depth === 0) return /,\s*true\s*$/i.test(place.slice(0, index));
  }
  return false;
}

/** @param bytes a Bind message from its formats on. Undefined: it is cut short. */
function boundValues(bytes: Buffer): Buffer[] | undefined {
  try {
    let at = 4 + 2 * bytes.readUInt16BE();
    const values = Array.from({ length: bytes.readUInt16BE(at - 2) }, () => {
      const start = at + 4;
      at = start + Math.max(0, bytes.readInt32BE(at));
      return bytes.subarray(start, at);
    });
    return at <= bytes.length ? values : undefined;
  } catch {
    return undefined;
  }
}
