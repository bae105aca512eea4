/** Parses the lines of etcdctl's `txn`: comparisons such as `mod("key") > "5"`, and operations such as `put key value`. */
import { type Compare, MESSAGES, type RequestOperation } from '@synod/client/etcd-messages.ts';
import { RPC } from '@synod/client/rpc.ts';
import { type LeaseId, NO_LEASE } from '@synod/coordination/state/values.ts';
import { CommandFailure } from '../../terminal/commands/command-failure.ts';
import { FlagProblem, type Flags, flagValues, readFlags } from '../../terminal/commands/flags.ts';
import { EXIT_INVALID_INPUT } from '../../terminal/process/exit-codes.ts';
import { bytesOf, LONE_BYTES } from './argument-bytes.ts';
import {
  DEL_FLAGS,
  deleteRequestOf,
  GET_FLAGS,
  leaseIdOf,
  PUT_FLAGS,
  putRequestOf,
  rangeRequestOf,
} from './key-requests.ts';

/** Indexes are etcd's enum values. */
const RESULTS = ['=', '>', '<', '!='];
const TARGETS: Readonly<Record<string, { readonly target: number; readonly operand: keyof Compare }>> = {
  version: { target: 0, operand: 'version' },
  ver: { target: 0, operand: 'version' },
  create: { target: 1, operand: 'create_revision' },
  c: { target: 1, operand: 'create_revision' },
  mod: { target: 2, operand: 'mod_revision' },
  m: { target: 2, operand: 'mod_revision' },
  value: { target: 3, operand: 'value' },
  val: { target: 3, operand: 'value' },
  lease: { target: 4, operand: 'lease' },
};

const QUOTED = String.raw`"((?:[^"\\]|\\.)*)"`;
const COMPARISON = new RegExp(String.raw`^\s*([^(]*)\(\s*${QUOTED}\s*\)\s+(\S+)\s+${QUOTED}\s*$`);

/** `mod("key") > "5"`. @throws CommandFailure */
export function parseComparison(line: string): Compare {
  const [, name, key, operator, operand] = COMPARISON.exec(line) ?? [];
  if (name === undefined)
    throw invalid(
      `malformed comparison: ${line}. Write for example mod("key") > "5" or value("key") = "text"`,
    );
  const target = Object.hasOwn(TARGETS, name) ? TARGETS[name]! : undefined;
  if (target === undefined)
    throw invalid(
      `malformed comparison: ${line} (unknown target ${name}: it is version, create, mod, value or lease)`,
    );
  const result = RESULTS.indexOf(operator!);
  if (result < 0)
    throw invalid(`malformed comparison: ${line} (unknown operator ${operator}: it is =, !=, < or >)`);
  return {
    ...MESSAGES.type('etcdserverpb.Compare').empty(),
    result,
    target: target.target,
    key: bytesOf(unquoted(key!)),
    [target.operand]: operandOf(target.operand, unquoted(operand!), line),
  };
}

function operandOf(operand: keyof Compare, text: string, line: string): string | number | LeaseId {
  switch (operand) {
    case 'value':
      return bytesOf(text);
    case 'lease': {
      const lease = text === '0' ? NO_LEASE : leaseIdOf(text);
      if (lease === undefined) throw invalid(`invalid txn compare request: ${line} (a lease is hexadecimal)`);
      return lease;
    }
    default: {
      const number = /^-?\d+$/.test(text) ? Number(text) : Number.NaN;
      if (!Number.isSafeInteger(number))
        throw invalid(`invalid txn compare request: ${line} (${JSON.stringify(text)} is no whole number)`);
      return number;
    }
  }
}

/** `put key value`, `get key --prefix`, `del key`. @throws CommandFailure */
export async function parseOperation(line: string): Promise<RequestOperation> {
  const [verb, ...rest] = wordsOf(line);
  if (rest.length === 0) throw invalid(`invalid txn request: ${line}. A key must follow get, put or del`);
  switch (verb) {
    case 'get': {
      const { words, flags } = read(GET_FLAGS, rest, line);
      const request = rangeRequestOf(words, flags);
      return { request_range: { ...RPC.range.request.empty(), ...request } };
    }
    case 'put': {
      const { words, flags } = read(PUT_FLAGS, rest, line);
      const request = await putRequestOf(words, flags, undefined);
      return { request_put: { ...RPC.put.request.empty(), ...request } };
    }
    case 'del': {
      const { words, flags } = read(DEL_FLAGS, rest, line);
      const request = deleteRequestOf(words, flags);
      return { request_delete_range: { ...RPC.deleteRange.request.empty(), ...request } };
    }
    default:
      throw invalid(`invalid txn request: ${line}. It must begin with get, put or del`);
  }
}

function read<Given extends Flags>(flags: Given, line: readonly string[], whole: string) {
  try {
    const { given, words, afterDashes } = readFlags(line, flags);
    return { words: [...words, ...(afterDashes ?? [])], flags: flagValues(flags, given) };
  } catch (error) {
    if (!(error instanceof FlagProblem)) throw error;
    throw invalid(`invalid txn request: ${whole} (${error.message})`);
  }
}

/** Splits a line into words. Quoted words may contain spaces; double-quoted ones also escapes. */
export function wordsOf(line: string): string[] {
  const words = line.match(/"(?:[^"\\]|\\.)*"|'[^']*'|[^'"\s]\S*/g) ?? [];
  return words.map((word) => {
    if (word.startsWith('"')) return unquoted(word.slice(1, -1));
    return word.startsWith("'") ? word.slice(1, -1) : word;
  });
}

const ESCAPED: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
};

function unquoted(text: string): string {
  return text.replace(
    /\\(?:x([\da-f]{2})|u([\da-f]{4})|U([\da-f]{8})|([0-7]{3})|(.))/gis,
    (_, byte, short, long, octal, character) => {
      const point: string | undefined = short ?? long;
      if (point !== undefined) return String.fromCodePoint(Number.parseInt(point, 16));
      if (byte !== undefined) return ofByte(Number.parseInt(byte, 16));
      if (octal !== undefined) return ofByte(Number.parseInt(octal, 8) & 0xff);
      return ESCAPED[character as string] ?? (character as string);
    },
  );
}

/** `\xff` is a byte, not a character. `bytesOf` turns the result into that byte. */
function ofByte(byte: number): string {
  return String.fromCharCode(byte < 0x80 ? byte : LONE_BYTES + byte);
}

function invalid(text: string): CommandFailure {
  // On a terminal, a carriage return would overwrite the start of the message.
  return new CommandFailure(EXIT_INVALID_INPUT, text.replaceAll('\r', '\\r'));
}
