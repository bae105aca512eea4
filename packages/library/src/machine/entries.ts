/** What a replicated machine has in its log. The first byte of a proposal's body tells its kind. */
import { hash } from 'node:crypto';
import { ByteReader, ByteWriter, type Envelope, MalformedBytes } from '@synod/consensus';
import type { MemberCommand } from '@synod/coordination/members/member-commands.ts';
import { membersModule } from '@synod/coordination/members/members-module.ts';
import { decodeValue, encodeValue, readString, writeString } from '../values/encoding.ts';
import type { CheckStep } from './comparison.ts';

/** A cluster that uses classes writes `classes` instead of `value`. Releases up to 0.11 stop there. As a `value`, they would drop the command. */
const KIND = { members: 1, value: 2, codec: 3, comparison: 4, classes: 5 } as const;
const COMMAND_KINDS = new Map<number, LoggedCommand['kind']>([
  [KIND.value, 'value'],
  [KIND.classes, 'classes'],
  [KIND.codec, 'codec'],
]);
/** Earlier releases wrote commands as bare JSON, whose first byte is printable. */
const FIRST_PRINTABLE = 0x20;

export interface LoggedCommand {
  readonly kind: 'value' | 'classes' | 'codec' | 'json';
  /** By the member that submitted it. */
  readonly time: number;
  readonly id: string | undefined;
  /** Each command with an id carries the limit, so that all members forget the same ids. */
  readonly idsMax: number;
  readonly bytes: Uint8Array;
}

export type EntryBody =
  | LoggedCommand
  | CheckStep
  | { readonly kind: 'members'; readonly command: MemberCommand };

export function encodeBody(body: EntryBody): Uint8Array[] {
  const writer = new ByteWriter(64);
  switch (body.kind) {
    case 'json':
      return [body.bytes];
    case 'check':
    case 'verdict':
      return [Uint8Array.of(KIND.comparison), encodeValue(body)];
    case 'members':
      writer.u8(KIND.members);
      membersModule.write(writer, body.command);
      return [writer.finish()];
    default:
      writer.u8(KIND[body.kind]);
      writer.varint(body.time);
      writer.varint(body.id === undefined ? 0 : body.idsMax);
      if (body.id !== undefined) writeString(writer, body.id);
      return [writer.finish(), body.bytes];
  }
}

/** @throws MalformedBytes */
export function decodeBody(bytes: Uint8Array): EntryBody {
  const reader = new ByteReader(bytes);
  const code = reader.u8();
  if (code >= FIRST_PRINTABLE) return { kind: 'json', time: 0, id: undefined, idsMax: 0, bytes };
  if (code === KIND.members) return { kind: 'members', command: membersModule.read(reader, reader.u8()) };
  if (code === KIND.comparison) return decodeValue(bytes.subarray(1)) as CheckStep;
  const kind = COMMAND_KINDS.get(code);
  if (kind === undefined) throw new MalformedBytes('the log has an entry from a newer release of Synod');
  const time = reader.varint();
  const idsMax = reader.varint();
  const id = idsMax === 0 ? undefined : readString(reader);
  return { kind, time, id, idsMax, bytes: reader.raw(reader.remaining) };
}

/** The random numbers of a command. The incarnation has 32 bits that its member drew at random. */
export function randomOf({ incarnation, sequence }: Envelope, index: number): () => number {
  let drawn = 0;
  return () => {
    const bits = hash('sha256', `${incarnation} ${sequence} ${index} ${drawn++}`).slice(0, 13);
    return Number.parseInt(bits, 16) / 2 ** 52;
  };
}
