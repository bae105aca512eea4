/** What never changes in a message, as the bytes that the state keeps: its id, the version of the format, and the fields. */
import { hash } from 'node:crypto';
import { ByteReader, ByteWriter, MalformedBytes } from '@synod/consensus';
import { COUNT, type FieldCodec, fieldsOf, LATIN1, listOf, optional } from '@synod/consensus/bytes/fields.ts';
import { MESSAGE_ID_BYTES } from '@synod/coordination/queues/queue-commands.ts';
import { TEXT } from '@synod/coordination/state/field-codec.ts';
import { bytesOfAttributes, type MessageAttribute } from './message-attributes.ts';

export interface MessageContent {
  /** Since 1970. */
  readonly sentMs: number;
  readonly sender: string;
  readonly groupId: string | undefined;
  readonly deduplicationId: string | undefined;
  readonly traceHeader: string | undefined;
  readonly attributes: readonly MessageAttribute[];
  readonly body: Buffer;
}

const FORMAT = 1;
/** Room for the other fields of a usual message. */
const FIELDS_BYTES = 96;

const BUFFER: FieldCodec<Buffer> = {
  write: (writer, value) => writer.bytes(value),
  read: (reader) => bufferOf(reader.bytes()),
};

const CONTENT = fieldsOf<MessageContent>({
  sentMs: COUNT,
  sender: TEXT,
  groupId: optional(LATIN1),
  deduplicationId: optional(LATIN1),
  traceHeader: optional(TEXT),
  attributes: listOf(fieldsOf<MessageAttribute>({ name: TEXT, type: TEXT, value: BUFFER })),
  body: BUFFER,
});

export function encodeContent(id: Uint8Array, content: MessageContent): Uint8Array {
  const writer = new ByteWriter(FIELDS_BYTES + content.body.length + bytesOfAttributes(content.attributes));
  writer.raw(id);
  writer.u8(FORMAT);
  CONTENT.write(writer, content);
  return writer.finish();
}

export function decodeContent(bytes: Uint8Array): MessageContent {
  const reader = new ByteReader(bytes.subarray(MESSAGE_ID_BYTES));
  const format = reader.u8();
  if (format !== FORMAT) throw new MalformedBytes(`a message of format ${format}`);
  return CONTENT.read(reader);
}

/** The first bytes as a random UUID (RFC 9562, version 4). */
export function messageIdOf(bytes: Uint8Array): string {
  const hex = bufferOf(bytes).toString('hex', 0, MESSAGE_ID_BYTES);
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-4${hex.slice(13, 16)}-a${hex.slice(17, 20)}-${hex.slice(20)}`;
}

/** The id of a job's message, and so its part, follow from the id of the job (U7). Members of all releases must compute the same. */
export function messageIdOfJob(queue: number, id: string): Buffer {
  return hash('sha256', JSON.stringify([queue, id]), 'buffer').subarray(0, MESSAGE_ID_BYTES);
}

/** All have one length, so that they also sort as texts. */
export function sequenceNumberOf(number: number): string {
  return `1${String(number).padStart(19, '0')}`;
}

function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}
