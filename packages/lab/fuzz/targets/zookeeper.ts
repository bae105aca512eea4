/** Targets for ZooKeeper's frames and records. */
import assert from 'node:assert/strict';
import { decodeCommands, encodeCommands } from '@synod/coordination';
import { zkSessionId } from '@synod/coordination/tree/znode.ts';
import { FrameSplitter } from '../../../server/src/capabilities/zookeeper/connection/frame-splitter.ts';
import {
  type Format,
  framed,
  JuteReader,
  UndecodableRecord,
} from '../../../server/src/capabilities/zookeeper/records/jute.ts';
import { OPCODE } from '../../../server/src/capabilities/zookeeper/records/opcodes.ts';
import { CONNECT_REQUEST, REQUESTS } from '../../../server/src/capabilities/zookeeper/records/records.ts';
import { operationsOf, readMulti } from '../../../server/src/capabilities/zookeeper/requests/multi.ts';
import { multiOf } from '../../../server/test/capabilities/zookeeper/frame-client.ts';
import { byFirstByte, type FuzzTargets, roundTrip, sameInPieces } from '../fuzz-target.ts';

const session = zkSessionId('00000000000000a1');
const BYTES = Buffer.from('data');
const valueFor = (names: string, value: unknown): object =>
  Object.fromEntries(names.split(' ').map((name) => [name, value]));
/** A value for every field of every request. */
const FIELDS = {
  ...valueFor('path prefixPath scheme', '/a/b'),
  ...valueFor('data auth token passwd', BYTES),
  ...valueFor('flags version type mode ttl relativeZxid protocolVersion lastZxidSeen timeOut', 1),
  ...valueFor('dataWatches existWatches childWatches persistentWatches persistentRecursiveWatches', ['/a']),
  ...valueFor('watch readOnly', true),
  sessionId: session,
  acl: [{ permissions: 31, scheme: 'world', id: 'anyone' }],
};
const FORMATS: readonly Format<unknown>[] = [CONNECT_REQUEST, ...Object.values(REQUESTS)];

export const ZOOKEEPER_TARGETS: FuzzTargets = {
  'zookeeper-frames': {
    samples: FORMATS.map((format) => framed((writer) => format.write(writer, FIELDS))),
    check: (input) => sameInPieces(input, split).at(-1) instanceof Buffer,
  },
  'zookeeper-records': {
    ...byFirstByte(
      FORMATS.map((format) => ({
        samples: [encode(format, FIELDS)],
        check: roundTrip(
          (bytes) => format.read(new JuteReader(bytes)),
          (value) => encode(format, value),
        ),
      })),
    ),
    refusal: UndecodableRecord,
  },
  'zookeeper-multi': {
    samples: [
      encode(multiOf<unknown>(OPCODE.create, REQUESTS.create), [FIELDS]),
      encode(multiOf<unknown>(OPCODE.createTtl, REQUESTS.createTtl), [{ ...FIELDS, flags: 5 }]),
      encode(multiOf<unknown>(OPCODE.setData, REQUESTS.setData), [FIELDS, FIELDS]),
      encode(multiOf<unknown>(OPCODE.delete, REQUESTS.version), [FIELDS]),
      encode(multiOf<unknown>(OPCODE.check, REQUESTS.version), [FIELDS]),
    ],
    refusal: UndecodableRecord,
    check(input) {
      const operations = operationsOf(readMulti(new JuteReader(input), { extendedTypes: true }));
      const origin = { session, attachment: 1, timeMs: 1, identities: [], enforcesQuotas: false };
      const command = { module: 'tree', kind: 'multi', operations, ...origin } as const;
      assert.deepEqual(decodeCommands(Buffer.from(encodeCommands([command]))), [command]);
      return true;
    },
  },
};

function encode<Value>(format: Pick<Format<Value>, 'write'>, value: Value): Buffer {
  return framed((writer) => format.write(writer, value)).subarray(4);
}

function split(pieces: readonly Buffer[]): unknown[] {
  const events: unknown[] = [];
  const splitter = new FrameSplitter(1024, {
    onFrame: (frame) => events.push(frame),
    onBadLength: (length) => events.push(length),
  });
  for (const piece of pieces) splitter.push(piece);
  return events;
}
