/** Targets for protobuf, the requests of etcd's clients, and the JSON gateway. */
import assert from 'node:assert/strict';
import type { Field, MessageType } from '@synod/client/protobuf/message-type.ts';
import { ProtobufReader } from '@synod/client/protobuf/reader.ts';
import { ProtobufWriter } from '@synod/client/protobuf/writer.ts';
import { CALLS } from '@synod/client/rpc.ts';
import { tableDecode, tableEncode } from '@synod/client/test/wire/table-codec.ts';
import { MalformedBytes } from '@synod/consensus/bytes/malformed.ts';
import { decodeCommands, encodeCommands } from '@synod/coordination';
import {
  JsonSplitter,
  MalformedJson,
  parseFirstJson,
  parseJson,
} from '../../../server/src/capabilities/keys/gateway/json-text.ts';
import { jsonToProtobuf } from '../../../server/src/capabilities/keys/gateway/json-to-protobuf.ts';
import { protobufToJson } from '../../../server/src/capabilities/keys/gateway/protobuf-to-json.ts';
import { FakeUnaryCall, open, setUp } from '../../../server/test/capabilities/keys/fake-calls.ts';
import {
  byFirstByte,
  type FuzzTarget,
  type FuzzTargets,
  sameInPieces,
  unlessRefused,
} from '../fuzz-target.ts';

const reader = new ProtobufReader();
const writer = new ProtobufWriter();
const REQUESTS = new Map(CALLS.map(({ request }) => [request.name.split('.')[1]!, request]));
const MESSAGES = [...new Set(CALLS.flatMap(({ request, response }) => [request, response]))];
/** The reader drops this mark from the start of a string on purpose, so there is no round trip. */
const BYTE_ORDER_MARK = '\ufeff';
const SCALARS = { int64: '7', uint64: 300, uint32: 1, bool: false, string: 'name', bytes: 'a2V5', enum: 1 };

export const KEY_TARGETS: FuzzTargets = {
  protobuf: { ...byFirstByte(MESSAGES.map(protobufTarget)), refusal: MalformedBytes },
  'etcd-requests': {
    ...byFirstByte(
      CALLS.filter(({ path }) => /\.(KV|Watch|Lease|Lock|Election)\//.test(path)).map(
        ({ path, request }) => ({
          // RangeStream refuses some fields of its request.
          samples: path.endsWith('RangeStream')
            ? [jsonToProtobuf(request, { key: SCALARS.bytes, limit: 1 })]
            : encodedExamples(request),
          check: (input) => serve(path, input),
        }),
      ),
    ),
    isSlow: true,
  },
  'gateway-json': {
    // The name of a request, and its body.
    samples: [...REQUESTS].flatMap(([name, type]) =>
      type.fields.length < 3
        ? []
        : [0, 1].map((variant) => `${name} ${JSON.stringify(example(type, variant))}`),
    ),
    words: ['true', '[]', '{}', '\\ud800', '==', '1.5', 'rangeEnd'],
    refusal: MalformedJson,
    check(input) {
      const [, name = '', text = ''] = /^(\w*)(.*)$/s.exec(input.toString())!;
      const type = REQUESTS.get(name);
      if (type === undefined) return false;
      const bytes = jsonToProtobuf(type, parseFirstJson(text));
      if (Buffer.from(bytes).includes(BYTE_ORDER_MARK)) return true;
      assert.doesNotThrow(() => {
        const again = jsonToProtobuf(type, JSON.parse(protobufToJson(type, bytes)));
        assert.deepEqual(tableDecode(type.name, again), tableDecode(type.name, bytes));
      });
      return true;
    },
  },
  'gateway-stream': {
    samples: ['{"a":[1,-2.5e3,"}\\"\\\\"]} {"ID":9007199254740993}\n', '[{}]null '],
    check(input) {
      const values = sameInPieces(input, (pieces) => {
        const splitter = new JsonSplitter();
        return [...pieces.flatMap((piece) => splitter.push(piece.toString('latin1'))), splitter.finish()];
      });
      return values
        .filter((text) => text !== '')
        .every((text) => {
          if (unlessRefused(MalformedJson, () => parseJson(text)) === undefined) return false;
          // Quoting long integers must not turn invalid JSON into valid JSON.
          return JSON.parse(text) !== undefined;
        });
    },
  },
};

/** A message in JSON with all its fields. `variant` chooses the member of each union. */
function example({ fields }: MessageType, variant: number, depth = 0): object {
  const union = fields.filter(({ oneOf }) => oneOf !== undefined);
  const isSet = (field: Field): boolean =>
    field.oneOf === undefined ? depth < 2 || !field.repeated : field === union[variant % union.length];
  return Object.fromEntries(
    fields.filter(isSet).map(({ name, type, repeated }) => {
      const value = type.kind === 'message' ? example(type.of, variant, depth + 1) : SCALARS[type.kind];
      return [name, repeated ? [value] : value];
    }),
  );
}

function encodedExamples(type: MessageType): Uint8Array[] {
  return [0, 1, 2, 3].map((variant) => jsonToProtobuf(type, example(type, variant)));
}

/** A decoded message must survive our writer, and then the independent codec of the tests. */
function protobufTarget(type: MessageType): FuzzTarget {
  const decode = (bytes: Uint8Array): object => {
    reader.open(bytes);
    return type.decode(reader) as object;
  };
  const encode = (message: object): Buffer => {
    type.encode(writer, message);
    return Buffer.from(writer.finish());
  };
  return {
    samples: encodedExamples(type),
    check(input) {
      const ours = encode(decode(input));
      if (ours.includes(BYTE_ORDER_MARK)) return true;
      assert.doesNotThrow(() =>
        assert.deepEqual(encode(decode(tableEncode(type.name, tableDecode(type.name, ours)))), ours),
      );
      return true;
    },
  };
}

/** A request is answered or passed on, once. What it proposes can be read from the log. */
function serve(path: string, message: Buffer): boolean {
  const setup = setUp();
  const method = setup.protocol.methods.get(path)!;
  if (method.kind === 'stream') {
    const stream = open(setup, path);
    stream.listener.onMessage(message);
    const isOpen = stream.call.status === undefined;
    if (isOpen) stream.listener.onCancel();
    return isOpen || stream.call.status === 'OK';
  }
  const call = new FakeUnaryCall(message, {});
  method.handler(call);
  assert.equal(call.answers.length + setup.service.asked, 1);
  for (const { question } of setup.service.commands) {
    const entry = encodeCommands([question]);
    assert.deepEqual(encodeCommands(decodeCommands(entry)), entry);
  }
  // A range of several keys is read and answered at once.
  return call.answers.every((answer) => 'bytes' in answer);
}
