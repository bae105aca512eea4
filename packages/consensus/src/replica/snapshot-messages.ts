/**
 * The messages of the `snapshot` lane. A transfer is identified by its sender's incarnation and a number, so that it
 * can be resumed.
 */
import { MalformedBytes } from '../bytes/malformed.ts';
import { ByteReader } from '../bytes/reader.ts';
import { ByteWriter } from '../bytes/writer.ts';
import { unreachable } from '../vocabulary/assert.ts';

const SNAPSHOT_MESSAGE_VERSION = 1;

/** Identifies a file of one start of the sender. It has the same bytes every time it is offered. */
export interface SnapshotFileId {
  readonly incarnation: number;
  readonly number: number;
}

/** A receiver's progress with a file. */
export type ReceiverState =
  /** It has everything below `offset`. */
  | 'receiving'
  /** It has the whole file and is verifying it. */
  | 'verifying'
  /** Its core got the message that came with the file. */
  | 'installed'
  /** The file was damaged or is not wanted. */
  | 'refused';

export type SnapshotMessage =
  | {
      readonly kind: 'offer';
      readonly file: SnapshotFileId;
      readonly index: number;
      readonly sizeBytes: number;
      /**
       * A message for the receiver's core, encoded by the sender's core. The core gets it once the file is durable.
       * Empty if the receiver requested only the state.
       */
      readonly install: Uint8Array;
      /** The chunks are the image itself, without the frame of a file. Only when the machines have agreed on it. */
      readonly isStream?: true;
    }
  | {
      readonly kind: 'chunk';
      readonly file: SnapshotFileId;
      readonly offset: number;
      readonly bytes: Uint8Array;
    }
  | {
      readonly kind: 'acknowledgement';
      readonly file: SnapshotFileId;
      readonly state: ReceiverState;
      readonly offset: number;
    }
  /**
   * The sender lost its state and asks for one that holds at least this entry. The answer is an offer with an empty
   * `install`.
   */
  | { readonly kind: 'request'; readonly atLeast: number }
  /** Asks whether the receiver takes a file that is still being made. Earlier releases read it as a chunk of no transfer, and drop it. */
  | { readonly kind: 'probe'; readonly file: SnapshotFileId }
  /** The answer to a probe. Only then may the offer of a file have the size GROWING. */
  | { readonly kind: 'ready'; readonly file: SnapshotFileId };

/** The size in an offer of a file that is still being made. A second offer tells the real size. */
export const GROWING = Number.MAX_SAFE_INTEGER;

const CODE_OFFER = 1;
const CODE_CHUNK = 2;
const CODE_ACKNOWLEDGEMENT = 3;
const CODE_REQUEST = 4;
/** Earlier releases warn of these codes. So each is sent only in answer to a message that those releases never send. */
const CODE_EARLY_OFFER = 5;
const CODE_READY = 6;
const CODE_STREAM_OFFER = 7;

const STATES: readonly ReceiverState[] = ['receiving', 'verifying', 'installed', 'refused'];

export function encodeSnapshotMessage(message: SnapshotMessage): Uint8Array {
  const writer = new ByteWriter();
  writer.u8(SNAPSHOT_MESSAGE_VERSION);
  const begin = (code: number, file: SnapshotFileId) => {
    writer.u8(code);
    writer.varint(file.incarnation);
    writer.varint(file.number);
  };
  switch (message.kind) {
    case 'offer':
      if (message.isStream) begin(CODE_STREAM_OFFER, message.file);
      else begin(message.sizeBytes === GROWING ? CODE_EARLY_OFFER : CODE_OFFER, message.file);
      writer.varint(message.index);
      writer.varint(message.sizeBytes);
      writer.bytes(message.install);
      break;
    case 'chunk':
      begin(CODE_CHUNK, message.file);
      writer.varint(message.offset);
      writer.bytes(message.bytes);
      break;
    case 'acknowledgement':
      begin(CODE_ACKNOWLEDGEMENT, message.file);
      writer.u8(STATES.indexOf(message.state));
      writer.varint(message.offset);
      break;
    case 'request':
      writer.u8(CODE_REQUEST);
      writer.varint(message.atLeast);
      break;
    case 'probe':
      return encodeSnapshotMessage({ ...message, kind: 'chunk', offset: GROWING, bytes: new Uint8Array(0) });
    case 'ready':
      begin(CODE_READY, message.file);
      break;
    default:
      unreachable(message);
  }
  return writer.finish();
}

/** `install` and `bytes` are views of the decoded bytes. @throws MalformedBytes */
export function decodeSnapshotMessage(encoded: Uint8Array): SnapshotMessage {
  const reader = new ByteReader(encoded);
  const version = reader.u8();
  if (version !== SNAPSHOT_MESSAGE_VERSION)
    throw new MalformedBytes(`a snapshot message of version ${version}`);
  const code = reader.u8();
  const message: SnapshotMessage =
    code === CODE_REQUEST
      ? { kind: 'request', atLeast: reader.varint() }
      : decodeBody(reader, code, { incarnation: reader.varint(), number: reader.varint() });
  reader.end();
  return message;
}

function decodeBody(reader: ByteReader, code: number, file: SnapshotFileId): SnapshotMessage {
  switch (code) {
    case CODE_OFFER:
    case CODE_EARLY_OFFER:
    case CODE_STREAM_OFFER:
      return {
        kind: 'offer',
        file,
        index: reader.varint(),
        sizeBytes: reader.varint(),
        install: reader.bytes(),
        ...(code === CODE_STREAM_OFFER && { isStream: true }),
      };
    case CODE_CHUNK: {
      const chunk = { kind: 'chunk', file, offset: reader.varint(), bytes: reader.bytes() } as const;
      return chunk.offset === GROWING ? { kind: 'probe', file } : chunk;
    }
    case CODE_READY:
      return { kind: 'ready', file };
    case CODE_ACKNOWLEDGEMENT: {
      const state = STATES[reader.u8()];
      if (state === undefined) throw new MalformedBytes('an unknown receiver state');
      return { kind: 'acknowledgement', file, state, offset: reader.varint() };
    }
    default:
      throw new MalformedBytes(`a snapshot message with code ${code}`);
  }
}

export function sameFile(a: SnapshotFileId, b: SnapshotFileId): boolean {
  return a.incarnation === b.incarnation && a.number === b.number;
}
