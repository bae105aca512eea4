/** The rows of the members' table as bytes. */
import { ByteReader, ByteWriter, MalformedBytes, readHexId, writeHexId } from '@synod/consensus';
import { readText, readTexts, writeText, writeTexts } from '../state/text-codec.ts';
import type { MemberFacts } from '../state/values.ts';

/**
 * - `member`: takes part, or will soon.
 * - `leaving`: removed, but the consensus may still need it.
 * - `gone`: removed, and the consensus no longer needs it.
 */
export type Standing = 'member' | 'leaving' | 'gone';

export interface DirectoryEntry {
  readonly facts: MemberFacts;
  readonly standing: Standing;
  /** A client added or updated the member. False for founders as the cluster's configuration has them. */
  readonly isRequested: boolean;
}

/** First byte of every value in the table. */
const ROW_VERSION = 1;

const IS_LEARNER = 1;
const IS_REQUESTED = 2;
const IS_LEAVING = 4;
const IS_GONE = 8;
/** From cluster version 7 on. */
const IS_ENLISTED = 16;

export function directoryRowKey(id: string): Uint8Array {
  const writer = new ByteWriter(8);
  writeHexId(writer, id);
  return writer.finish();
}

export function encodeDirectoryEntry({ facts, standing, isRequested }: DirectoryEntry): Uint8Array {
  const writer = new ByteWriter();
  writer.u8(ROW_VERSION);
  writer.u8(
    (facts.isLearner ? IS_LEARNER : 0) |
      (facts.isEnlisted ? IS_ENLISTED : 0) |
      (isRequested ? IS_REQUESTED : 0) |
      (standing === 'leaving' ? IS_LEAVING : 0) |
      (standing === 'gone' ? IS_GONE : 0),
  );
  writeText(writer, facts.name);
  writeTexts(writer, facts.peerUrls);
  writeTexts(writer, facts.clientUrls);
  return writer.finish();
}

/** @throws MalformedBytes when the row is not what this version wrote. */
export function decodeDirectoryEntry(key: Uint8Array, value: Uint8Array): DirectoryEntry {
  const id = readHexId(new ByteReader(key));
  const reader = new ByteReader(value);
  const version = reader.u8();
  if (version !== ROW_VERSION) throw new MalformedBytes(`a member's row of version ${version}`);
  const flags = reader.u8();
  return {
    facts: {
      id,
      isLearner: (flags & IS_LEARNER) !== 0,
      name: readText(reader),
      peerUrls: readTexts(reader),
      clientUrls: readTexts(reader),
      ...((flags & IS_ENLISTED) !== 0 && { isEnlisted: true }),
    },
    standing: (flags & IS_GONE) !== 0 ? 'gone' : (flags & IS_LEAVING) !== 0 ? 'leaving' : 'member',
    isRequested: (flags & IS_REQUESTED) !== 0,
  };
}
