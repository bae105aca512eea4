/**
 * On whose behalf a request is made. A command carries its caller through the log, so that every member decides alike
 * whether it is permitted. The server has authenticated the caller before.
 */
import { type ByteReader, type ByteWriter, MalformedBytes, unreachable } from '@synod/consensus';
import { readText, writeText } from './text-codec.ts';

/** Why a caller may not do something. */
export interface Refusal {
  readonly code:
    | 'userEmpty'
    | 'userNotFound'
    | 'permissionDenied'
    /** The caller's credential may have ended since it was identified. Identify the caller again. */
    | 'authRevisionOld';
}

/** A request without a caller is anonymous. */
export type Caller =
  | {
      readonly kind: 'user';
      readonly name: string;
      /** The auth revision at which the user was identified (A5). */
      readonly authRevision: number;
    }
  /** A member of the cluster for its own purposes, never on behalf of a client. Everything is permitted. */
  | { readonly kind: 'member' };

export const MEMBER_CALLER: Caller = { kind: 'member' };

/** The log does not ask when this caller was identified. It still checks the user's current rights. */
export function neverOutdated(caller: Caller | undefined): Caller | undefined {
  return caller?.kind === 'user' ? { ...caller, authRevision: Number.MAX_SAFE_INTEGER } : caller;
}

export function isSameCaller(one: Caller | undefined, other: Caller | undefined): boolean {
  if (one?.kind !== 'user' || other?.kind !== 'user') return one?.kind === other?.kind;
  return one.name === other.name && one.authRevision === other.authRevision;
}

const USER = 1;
const MEMBER = 2;

export function writeCaller(writer: ByteWriter, caller: Caller): void {
  switch (caller.kind) {
    case 'user':
      writer.u8(USER);
      writeText(writer, caller.name);
      writer.varint(caller.authRevision);
      return;
    case 'member':
      writer.u8(MEMBER);
      return;
    default:
      unreachable(caller);
  }
}

/** @throws MalformedBytes */
export function readCaller(reader: ByteReader): Caller {
  const kind = reader.u8();
  if (kind === MEMBER) return MEMBER_CALLER;
  if (kind !== USER) throw new MalformedBytes(`a caller of kind ${kind}`);
  return { kind: 'user', name: readText(reader), authRevision: reader.varint() };
}
