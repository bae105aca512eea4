/**
 * The row that says up to which log entry the state is applied. Every commit writes it, so that it always matches the
 * state.
 */

import { ByteReader, ByteWriter, MalformedBytes } from '@synod/consensus';
import { type Backend, type BackendReader, TABLE } from '../backend/backend.ts';
import { LaterRelease } from './later-release.ts';

export interface Meta {
  readonly appliedIndex: number;
  readonly revision: number;
  /** The revision of the last compaction; -1 before the first. */
  readonly compactedTo: number;
  /** The version that all members have agreed on, from 1. */
  readonly clusterVersion: number;
}

export const META_KEY: Uint8Array = Uint8Array.of(0);

/**
 * The first byte of the value is the format of all tables together. The first release knows only format 1. Format 2
 * adds the cluster version, and is written once that is above 1. So a member of the first release refuses such a
 * store and its snapshots instead of misreading them.
 */
const FIRST_FORMAT = 1;
const WITH_CLUSTER_VERSION = 2;

export function encodeMeta(meta: Meta): Uint8Array {
  const writer = new ByteWriter(32);
  writer.u8(meta.clusterVersion === 1 ? FIRST_FORMAT : WITH_CLUSTER_VERSION);
  writer.varint(meta.appliedIndex);
  writer.varint(meta.revision);
  writer.varint(meta.compactedTo + 1);
  if (meta.clusterVersion > 1) writer.varint(meta.clusterVersion);
  return writer.finish();
}

/** Undefined in an empty store. @throws MalformedBytes if a later release wrote it */
/** Makes an empty store the state after an entry. The caller commits. */
export function beginEmptyAt(backend: Pick<Backend, 'put'>, appliedIndex: number): void {
  backend.put(
    TABLE.meta,
    META_KEY,
    encodeMeta({ appliedIndex, revision: 1, compactedTo: -1, clusterVersion: 1 }),
  );
}

export function readMeta(backend: BackendReader): Meta | undefined {
  const bytes = backend.get(TABLE.meta, META_KEY);
  return bytes === undefined ? undefined : decodeMeta(bytes);
}

/** @throws MalformedBytes if a later release wrote it */
export function decodeMeta(bytes: Uint8Array): Meta {
  const reader = new ByteReader(bytes);
  const format = reader.u8();
  if (format > WITH_CLUSTER_VERSION) throw new LaterRelease({ format });
  if (format !== FIRST_FORMAT && format !== WITH_CLUSTER_VERSION)
    throw new MalformedBytes(`a state of format ${format}`);
  const appliedIndex = reader.varint();
  const revision = reader.varint();
  const compactedTo = reader.varint() - 1;
  const clusterVersion = format === FIRST_FORMAT ? 1 : reader.varint();
  if (clusterVersion === 0) throw new MalformedBytes('a state of cluster version 0');
  return { appliedIndex, revision, compactedTo, clusterVersion };
}
