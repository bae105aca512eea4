/**
 * Command lists as bytes: the body of a log entry, and part of every log and journal. Each module reads and writes
 * its own commands. Decoded values are views of the entry's bytes.
 */
import {
  ByteReader,
  ByteWriter,
  decodeEnvelope,
  type Envelope,
  MalformedBytes,
  roomToRefer,
} from '@synod/consensus';
import { type Caller, readCaller, writeCaller } from '../state/caller.ts';
import type { StateCommand } from '../state/state-module.ts';
import type { Command } from './commands.ts';
import { SHIPPED_MODULES, type StateModules } from './registry.ts';

/** The first byte of every list tells whether a caller follows. */
const FORMAT_VERSION = 1;
const FORMAT_WITH_CALLER = 2;

/** `caller`: on whose behalf the commands are submitted. Needed only if auth is enabled. */
export function encodeCommands(commands: readonly Command[], caller?: Caller): Uint8Array {
  return encodeCommandsOf(SHIPPED_MODULES, commands, caller);
}

/** @throws MalformedBytes if the bytes are not a list of commands that this version knows */
export function decodeCommands(bytes: Uint8Array): Command[] {
  return decodeCommandsOf(SHIPPED_MODULES, bytes) as Command[];
}

/** As `encodeCommands`, for commands of any modules. */
export function encodeCommandsOf(
  modules: StateModules,
  commands: readonly StateCommand[],
  caller: Caller | undefined,
): Uint8Array {
  return writeCommands(modules, commands, caller).finish();
}

/** As `encodeCommandsOf`. The writer may refer to large values of the commands. */
export function writeCommands(
  modules: StateModules,
  commands: readonly StateCommand[],
  caller: Caller | undefined,
): ByteWriter {
  const writer = new ByteWriter(firstCapacity(commands));
  writer.u8(caller === undefined ? FORMAT_VERSION : FORMAT_WITH_CALLER);
  if (caller !== undefined) writeCaller(writer, caller);
  writer.varint(commands.length);
  for (const command of commands) modules.named(command.module).write(writer, command);
  return writer;
}

/** Joins encoded lists of one command each and with the same caller into one list. It is no longer than all of them. */
export function joinCommandLists(lists: readonly Uint8Array[]): Uint8Array {
  const first = lists[0]!;
  if (lists.length === 1) return first;
  const writer = new ByteWriter(lists.reduce((sum, { length }) => sum + length, 0));
  const head = new ByteReader(first);
  skipCaller(head);
  writer.raw(first.subarray(0, head.offset));
  writer.varint(lists.length);
  // The count of one command is one byte.
  for (const list of lists) writer.raw(list.subarray(head.offset + 1));
  return writer.finish();
}

/** @throws MalformedBytes */
export function decodeCommandsOf(modules: StateModules, bytes: Uint8Array): StateCommand[] {
  const reader = new ByteReader(bytes);
  skipCaller(reader);
  const count = reader.varint();
  // Most lists have one command, and a push would reserve room for seventeen.
  const commands = count === 0 ? [] : [readCommand(modules, reader)];
  while (commands.length < count) commands.push(readCommand(modules, reader));
  reader.end();
  return commands;
}

function readCommand(modules: StateModules, reader: ByteReader): StateCommand {
  const tag = reader.u8();
  return modules.withTag(tag).read(reader, tag);
}

/** The caller of an encoded list. Undefined: the list has none. @throws MalformedBytes */
export function decodeCaller(bytes: Uint8Array): Caller | undefined {
  return skipCaller(new ByteReader(bytes));
}

function skipCaller(reader: ByteReader): Caller | undefined {
  const version = reader.u8();
  if (version === FORMAT_VERSION) return undefined;
  if (version === FORMAT_WITH_CALLER) return readCaller(reader);
  throw new MalformedBytes(`a command list of version ${version}`);
}

/** Enough room to encode the most common lists, a single put or send, without a second allocation. */
function firstCapacity(commands: readonly StateCommand[]): number {
  const first = commands[0] as Command | undefined;
  if (first?.module === 'queues' && first.kind === 'send')
    return first.messages.reduce((bytes, { content }) => bytes + content.length + 32, 32);
  const isPut = first?.module === 'keyspace' && first.kind === 'put';
  return isPut && commands.length === 1 ? first.key.length + roomToRefer(first.value) + 32 : 256;
}

/** Undefined: the payload is not an envelope. */
export function openEnvelope(payload: Uint8Array): Envelope | undefined {
  return ifWellFormed(
    () => decodeEnvelope(payload),
    () => undefined,
  );
}

/** The commands, or an error message if the bytes cannot be read. */
export function readCommands(body: Uint8Array, modules: StateModules): readonly StateCommand[] | string {
  return ifWellFormed<readonly StateCommand[] | string>(
    () => decodeCommandsOf(modules, body),
    (detail) => detail,
  );
}

/** A malformed entry is no reason to stop: every member gets it and ignores it in the same way (S10). */
function ifWellFormed<Value>(decode: () => Value, otherwise: (detail: string) => Value): Value {
  try {
    return decode();
  } catch (error) {
    if (error instanceof MalformedBytes) return otherwise(error.message);
    throw error;
  }
}
