/** POST object: an upload from an HTML form, whose signature and headers are fields of the body. */

import type { FileAttributes, FilePlace, StoredFile } from '@synod/coordination/files/model/file-values.ts';
import { ATTRIBUTE } from '../../exchange/attribute-names.ts';
import { requirePresent } from '../../exchange/bucket-view.ts';
import { quotedEtag } from '../../exchange/preconditions.ts';
import { parseXml, refuseXml } from '../../exchange/xml-reader.ts';
import { legalInXml, toXml, XML_DECLARATION, XML_HEADERS } from '../../exchange/xml-writer.ts';
import { checkFormPolicy, type SizeRange } from '../rules/form-policy.ts';
import { announcedAlgorithm, CheckedBody } from '../wire/checked-body.ts';
import { checksumAttributes } from '../wire/checksums.ts';
import { FormBody } from '../wire/form-body.ts';
import { OBJECT_TAGS_MAX } from '../wire/limits.ts';
import {
  CONTENT_HEADERS,
  encodeTags,
  headerAttributes,
  refuseUnsupportedHeaders,
  tagAttributes,
  tagsIn,
} from '../wire/object-headers.ts';
import { S3Error } from '../wire/s3-error.ts';
import { headerValueOf, placeOfPath, type S3Request } from '../wire/s3-request.ts';
import type { S3Signer } from '../wire/s3-signer.ts';
import { aclAttributes } from './access-settings.ts';
import { settleEncryption } from './encryption.ts';
import { type S3Call, type S3Parts, versionHeader } from './s3-call.ts';

type Fields = ReadonlyMap<string, string>;

const FILENAME = /\$\{filename\}/g;

export async function postObject(
  parts: S3Parts,
  request: S3Request,
  findSigner: (fields: Fields) => Promise<S3Signer>,
): Promise<void> {
  const { exchange, place } = request;
  exchange.operation = 'PostObject';
  const form = new FormBody(exchange);
  try {
    await form.readFields();
    await storeForm({ ...parts, ...(await findSigner(form.fields)), request, exchange, place }, form);
  } finally {
    await form.close();
  }
}

async function storeForm(call: S3Call, form: FormBody): Promise<void> {
  const { files, request } = call;
  call.exchange.user = call.visitor.user;
  await call.exchange.firstTurn();
  requirePresent(call.place);
  const fields = filledFields(form, call.place.bucket);
  call.exchange.noteNames?.({ key: fields.get('key') });
  const sizes = checkFormPolicy(fields, Date.now());
  const target = placeOfPath(`/${call.place.bucket}/${fields.get('key')}`);
  await call.visitor.require('write', target);
  await call.tls.require(call.exchange, [{ action: 'PutObject', place: target }]);
  adoptFields(request, fields);
  refuseUnsupportedHeaders(request);
  settleEncryption(call, request);
  const attributes = {
    ...headerAttributes(request),
    ...tagAttributes(request),
    ...tagsOfForm(fields),
    ...(await aclAttributes(call, target)),
  };
  const data = new CheckedBody(request, call, announcedAlgorithm(request));
  const bucket = await files.ask('mayPut', { ...target, size: sizes.min });
  const { file } = await files.write(data.bytes(within(sizes, form.file())), (body) =>
    // Members of an earlier release do not know `post`, and then no bucket has events.
    files.change(ATTRIBUTE.notification in bucket.attributes ? 'post' : 'put', {
      ...target,
      body,
      etag: data.sums.etag,
      attributes: { ...attributes, ...checksumAttributes(data.sums.checksum) },
    }),
  );
  answerForm(request, fields, { ...target, file });
}

/** As the policy sees them: with the bucket of the address, and the name of the file. */
function filledFields({ fields, filename = '' }: FormBody, bucket: string): Fields {
  const key = fields.get('key');
  if (!key) throw new S3Error('InvalidArgument', 'A form needs a field named key, before the file.');
  if (filename === '' && key.match(FILENAME))
    throw new S3Error(
      'InvalidArgument',
      'The key needs the name of the file, and the form has none. Choose a file.',
    );
  const filled = new Map([...fields].map(([name, value]) => [name, value.replace(FILENAME, () => filename)]));
  return filled.set('bucket', bucket);
}

/** The fields replace the headers of the request, which no signature covers. */
function adoptFields({ headers }: S3Request, fields: Fields): void {
  const describesFile = (name: string): boolean =>
    name.startsWith('x-amz-') || name === 'content-md5' || CONTENT_HEADERS.includes(name);
  for (const name of headers.keys())
    if (describesFile(name) || name === 'content-length') headers.delete(name);
  for (const [field, value] of fields) {
    const name = field === 'acl' ? 'x-amz-acl' : field;
    if (!describesFile(name) || value === '') continue;
    if (!/^[\w.-]+$/.test(name))
      throw new S3Error('InvalidArgument', `The field ${name} cannot be the name of a header.`);
    headers.set(name, headerValueOf(value));
  }
}

function tagsOfForm(fields: Fields): FileAttributes {
  const text = fields.get('tagging');
  if (!text) return {};
  const tags = tagsIn(parseXml(text).child('TagSet') ?? refuseXml('the field tagging needs a TagSet'));
  return { [ATTRIBUTE.tags]: encodeTags(tags, OBJECT_TAGS_MAX) };
}

async function* within(
  { min, max }: SizeRange,
  pieces: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  let size = 0;
  for await (const piece of pieces) {
    size += piece.length;
    if (size > max)
      throw new S3Error('EntityTooLarge', `This form takes a file of at most ${max} bytes.`, {
        MaxSizeAllowed: max,
      });
    yield piece;
  }
  if (size < min)
    throw new S3Error('EntityTooSmall', `This form takes a file of at least ${min} bytes.`, {
      ProposedSize: size,
      MinSizeAllowed: min,
    });
}

/** As at AWS, a redirect or status that cannot be used is ignored. */
function answerForm(
  request: S3Request,
  fields: Fields,
  { bucket, key, file }: FilePlace & { file: StoredFile },
): void {
  const { exchange } = request;
  const etag = quotedEtag(file);
  const headers = { etag, location: request.urlOf(key), ...versionHeader(file) };
  const next = URL.parse(fields.get('success_action_redirect') ?? fields.get('redirect') ?? '');
  const status = fields.get('success_action_status');
  if (next?.protocol === 'http:' || next?.protocol === 'https:') {
    next.search += `${next.search === '' ? '' : '&'}${new URLSearchParams({ bucket, key, etag })}`;
    exchange.send(303, { ...headers, location: next.href });
  } else if (status === '201') {
    const PostResponse = { Location: headers.location, Bucket: bucket, Key: legalInXml(key), ETag: etag };
    exchange.send(201, { ...headers, ...XML_HEADERS }, XML_DECLARATION + toXml({ PostResponse }));
  } else exchange.send(status === '200' ? 200 : 204, headers);
}
