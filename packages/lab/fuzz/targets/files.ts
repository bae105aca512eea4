/** Targets for the requests of S3 and WebDAV, and for the signatures that SQS has too. */
import assert from 'node:assert/strict';
import { DoorRefusal } from '../../../server/src/capabilities/files/exchange/door-refusal.ts';
import { parseRange } from '../../../server/src/capabilities/files/exchange/file-download.ts';
import { parseXml } from '../../../server/src/capabilities/files/exchange/xml-reader.ts';
import { readCorsRules } from '../../../server/src/capabilities/files/s3/rules/cors-rules.ts';
import { readLifecycleRules } from '../../../server/src/capabilities/files/s3/rules/lifecycle-rules.ts';
import { ChunkedBody } from '../../../server/src/capabilities/files/s3/wire/chunked-body.ts';
import { S3Error } from '../../../server/src/capabilities/files/s3/wire/s3-error.ts';
import { DavError } from '../../../server/src/capabilities/files/webdav/dav-error.ts';
import { parseIfHeader } from '../../../server/src/capabilities/files/webdav/if-header.ts';
import { isSignedWith, readSignature } from '../../../server/src/services/access-keys/signature-v4.ts';
import { type FuzzTargets, sameInPieces, unlessRefused } from '../fuzz-target.ts';

const TIME = '20260131T235959Z';
const SIGNATURE = [
  'Credential=KEY/20260131/eu/sqs/aws4_request',
  'SignedHeaders=host;x-amz-date',
  `Signature=${'0'.repeat(64)}`,
];
const FILE_BYTES = 100;

export const FILE_TARGETS: FuzzTargets = {
  'signature-v4': {
    // The target of a request, and in a second line its Authorization header.
    samples: [
      `/a%20b//c?d=e&f\nAWS4-HMAC-SHA256 ${SIGNATURE.join(', ')}`,
      ['/a?b', 'Algorithm=AWS4-HMAC-SHA256', `Date=${TIME}`, 'Expires=60', ...SIGNATURE].join('&X-Amz-'),
    ],
    check(input) {
      const [target = '', ...authorization] = input.toString('latin1').split('\n');
      const headers = { host: ['a'], 'x-amz-date': [TIME], authorization };
      const request = { method: 'GET', target, headers, payloadHash: 'UNSIGNED-PAYLOAD' };
      const signature = readSignature(request);
      if (signature !== undefined) assert.equal(isSignedWith(Buffer.from('key'), request, signature), false);
      return signature;
    },
  },
  's3-chunks': {
    samples: [
      '5;chunk-signature=ab\r\nhello\r\n0;chunk-signature=cd\r\n\r\n',
      '1\r\na\r\n0\r\nx-amz-checksum-crc32: 6Le+Qw==\r\n\r\n',
    ],
    check: (input) =>
      sameInPieces(input, (pieces) =>
        unlessRefused(S3Error, () => {
          const body = new ChunkedBody(undefined);
          return [Buffer.concat(pieces.flatMap((piece) => [...body.decode(piece)])), body.finish()];
        }),
      ),
  },
  's3-xml': {
    samples: [
      '<C xmlns:a="b"><CORSRule a:c="&#x1;"><AllowedOrigin><![CDATA[*]]></AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule></C>',
      '<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter><Prefix>a&amp;</Prefix></Filter><Expiration><Days>1</Days></Expiration></Rule></LifecycleConfiguration>',
    ],
    words: ['<!DOCTYPE a>', '<a/>', '<!-- a -->', '<?xml ?>'],
    refusal: DoorRefusal,
    isSlow: true,
    check(input) {
      const root = parseXml(input.toString());
      return unlessRefused(S3Error, () =>
        root.name === 'LifecycleConfiguration' ? readLifecycleRules(root) : readCorsRules(root),
      );
    },
  },
  'byte-ranges': {
    samples: ['bytes=0-9', 'bytes=10-', 'bytes=-5', 'bytes=99-1000'],
    check(input) {
      const range = parseRange(input.toString(), FILE_BYTES);
      if (range === undefined || range.start >= range.end) return false;
      assert.ok(range.start >= 0 && range.end <= FILE_BYTES && Number.isInteger(range.end - range.start));
      return true;
    },
  },
  'webdav-if': {
    samples: ['(<urn:uuid:1> ["a"]) (Not <DAV:no-lock>)', '</a/b> ([W/"a"])'],
    refusal: DavError,
    check: (input) => parseIfHeader(input.toString('latin1')),
  },
};
