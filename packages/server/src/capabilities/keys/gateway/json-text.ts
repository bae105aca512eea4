/**
 * JSON before it is translated: splits a stream of values, limits how many values a text has, and keeps integers that JavaScript's
 * parser would round.
 */
import { JSON_VALUES_MAX } from './limits.ts';

/** The request is not valid JSON, or not of the expected type. The client gets the message. */
export class MalformedJson extends Error {}

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const COMMA = 0x2c;

/** Functions and not sets, because they run for every character of every request. */
function opens(code: number): boolean {
  return code === 0x7b || code === 0x5b;
}
function closes(code: number): boolean {
  return code === 0x7d || code === 0x5d;
}
function isBlank(code: number): boolean {
  return code === 0x20 || code === 0x0a || code === 0x0d || code === 0x09;
}

/** @throws MalformedJson, also if the text has too many values */
export function parseJson(text: string): unknown {
  const value = parsed(text);
  if (value instanceof SyntaxError)
    throw new MalformedJson(isCutOff(text) ? 'unexpected EOF' : `invalid JSON: ${value.message}`);
  return value;
}

/** Parses the first value of a text and ignores the rest, as etcd does. @returns undefined for an empty text @throws MalformedJson */
export function parseFirstJson(text: string): unknown {
  if (text.trimStart() === '') return undefined;
  const value = parsed(text);
  if (!(value instanceof SyntaxError)) return value;
  const splitter = new JsonSplitter();
  return parseJson(splitter.push(text.trimStart())[0] ?? splitter.finish());
}

function parsed(text: string): unknown {
  refuseTooMany(text);
  try {
    return JSON.parse(quoteLongIntegers(text));
  } catch (error) {
    if (error instanceof SyntaxError) return error;
    throw error;
  }
}

function refuseTooMany(text: string): void {
  let count = 0;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === COMMA || opens(code)) count++;
  }
  if (count > JSON_VALUES_MAX)
    throw new MalformedJson(`a request of more than ${JSON_VALUES_MAX} values; send several`);
}

function isCutOff(text: string): boolean {
  const splitter = new JsonSplitter();
  return splitter.push(text).length === 0;
}

const LONG_INTEGER = /(?<![\w.+-])-?[1-9]\d{15,}(?![\w.]|\s*:)/g;

/** Puts long integers in quotes, which mean the same number in protobuf's JSON. Text inside strings stays as it is. */
export function quoteLongIntegers(text: string): string {
  if (!/\d{16}/.test(text)) return text;
  let quoted = '';
  for (let at = 0; at < text.length; ) {
    const open = text.indexOf('"', at);
    const end = open < 0 ? text.length : open;
    quoted += text.slice(at, end).replace(LONG_INTEGER, '"$&"');
    if (open < 0) break;
    at = endOfString(text, open + 1);
    quoted += text.slice(open, at);
  }
  return quoted;
}

/** The position after the closing quote, or the end of the text if there is none. */
function endOfString(text: string, from: number): number {
  for (let at = from; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === QUOTE) return at + 1;
    if (code === BACKSLASH) at++;
  }
  return text.length;
}

/** Splits a sequence of JSON values that arrives in arbitrary pieces. */
export class JsonSplitter {
  private rest = '';
  /** How much of `rest` was scanned. */
  private scanned = 0;
  private depth = 0;
  private inString = false;
  /** True if the scanned part has more than blanks. */
  private begun = false;

  /** Characters of the value that is not complete yet. */
  get unfinished(): number {
    return this.rest.length;
  }

  /** Adds a piece. @returns the values that it completes */
  push(piece: string): string[] {
    this.rest += piece;
    const values: string[] = [];
    for (let end = this.nextEnd(); end > 0; end = this.nextEnd()) {
      values.push(this.rest.slice(0, end));
      this.rest = this.rest.slice(end);
      this.scanned = 0;
      this.begun = false;
    }
    return values;
  }

  /** After the last piece: returns the rest, which is a value without brackets or an incomplete one; '' if there is none. */
  finish(): string {
    return this.rest.trim();
  }

  /** The end of the first value in `rest`; 0 if it is not complete. */
  private nextEnd(): number {
    const { rest } = this;
    // Local copies, because writing the fields for every character takes ten times as long.
    let { depth, inString, begun } = this;
    let end = 0;
    let at = this.scanned;
    for (; at < rest.length && end === 0; at++) {
      const code = rest.charCodeAt(at);
      if (inString) {
        if (code === BACKSLASH) at++;
        else if (code === QUOTE) inString = false;
      } else if (code === QUOTE) inString = true;
      else if (opens(code)) depth++;
      else if (closes(code) && depth > 0) {
        depth--;
        if (depth === 0) end = at + 1;
      } else if (depth === 0 && isBlank(code)) {
        if (begun) end = at;
        continue;
      }
      begun = true;
    }
    Object.assign(this, { depth, inString, begun });
    // One past the end if a backslash ends the piece: the character that it escapes is skipped too.
    this.scanned = at;
    return end;
  }
}
