/** The table's requests for files: S3, WebDAV, and the calls behind `synod files` and `synod access-key`. */

import { hash } from 'node:crypto';
import { FileService } from '@synod/coordination/files/file-service.ts';
import { until } from '@synod/network/test/until.ts';
import { OPERATIONS } from '../../src/capabilities/files/s3/operations/operation-list.ts';
import { amzTime, EXCLUSIVE_LOCK, signedHeaders } from '../capabilities/files/door-client.ts';
import { type Surface, withoutRemark } from './authority-table.ts';
import { seedKeys } from './etcd-requests.ts';
import { type GuardedMember, SECRET } from './guarded-member.ts';
import { type HttpParts, type Reply, type Sender, succeeded } from './secure-requests.ts';
import { ZnodeClient } from './zookeeper-requests.ts';

const ETAG = hash('md5', SECRET);
const SETTINGS: Readonly<Record<string, (word: string) => string>> = {
  tagging: (word) => `<Tagging><TagSet><Tag><Key>a</Key><Value>${word}</Value></Tag></TagSet></Tagging>`,
  cors: (word) =>
    `<CORSConfiguration><CORSRule><ID>${word}</ID><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>`,
  lifecycle: (word) =>
    `<LifecycleConfiguration><Rule><ID>${word}</ID><Filter/><Status>Enabled</Status><Expiration><Days>9</Days></Expiration></Rule></LifecycleConfiguration>`,
};
/** Those that a DELETE removes. */
const GUARDS: Readonly<Record<string, string>> = {
  policy: '{"Statement":[]}',
  publicAccessBlock: '<PublicAccessBlockConfiguration/>',
  ownershipControls:
    '<OwnershipControls><Rule><ObjectOwnership>ObjectWriter</ObjectOwnership></Rule></OwnershipControls>',
};
const BODIES: Readonly<Record<string, string>> = {
  ...Object.fromEntries(Object.entries(GUARDS).map(([name, body]) => [`PUT bucket ${name}`, body])),
  'PUT bucket accelerate': '<AccelerateConfiguration/>',
  'PUT bucket logging': '<BucketLoggingStatus/>',
  'PUT bucket encryption': '<ServerSideEncryptionConfiguration><Rule/></ServerSideEncryptionConfiguration>',
  'PUT bucket requestPayment': '<RequestPaymentConfiguration/>',
  'PUT bucket notification': '<NotificationConfiguration/>',
  'PUT bucket versioning': '<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>',
  'POST bucket delete': '<Delete><Object><Key>file</Key></Object></Delete>',
  'POST object uploadId': `<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>${ETAG}</ETag></Part></CompleteMultipartUpload>`,
  PROPPATCH: '<propertyupdate xmlns="DAV:"><set><prop><a xmlns="urn:a">b</a></prop></set></propertyupdate>',
  LOCK: EXCLUSIVE_LOCK,
};

export function sendS3(
  member: GuardedMember,
  { tls, key, signatureAgeMs = 0 }: Sender,
  line: string,
  { headers, body }: HttpParts = {},
): Promise<Reply> {
  const given = { ...headers, host: '127.0.0.1', 'x-amz-date': amzTime(Date.now() - signatureAgeMs) };
  return tls.http(member.port('s3'), line, {
    headers: key ? signedHeaders(key, line, given) : headers,
    body,
  });
}

export function sendDav(
  member: GuardedMember,
  { tls, user, password }: Sender,
  line: string,
  { headers, body }: HttpParts = {},
): Promise<Reply> {
  return tls.http(member.port('webdav'), line, {
    headers: { ...headers, ...(user && { authorization: `Basic ${btoa(`${user}:${password}`)}` }) },
    body,
  });
}

/** A bucket with the object `file`, and further ones. */
export async function seedBucket(
  member: GuardedMember,
  keys: readonly string[] = [],
  bucket = member.newName(),
): Promise<string> {
  await until('the file store is open', () => member.groups.has('files'));
  await succeeded(sendS3(member, member.root, `PUT /${bucket}`));
  const parts = { body: SECRET, headers: { 'x-amz-meta-a': SECRET } };
  await Promise.all(
    ['file', ...keys].map((key) => succeeded(sendS3(member, member.root, `PUT /${bucket}/${key}`, parts))),
  );
  return bucket;
}

export async function s3Surface(member: GuardedMember): Promise<Surface> {
  let [bucket, uploadId] = ['', ''];
  const asRoot = (line: string, body = '') => succeeded<string>(sendS3(member, member.root, line, { body }));
  const pathOf = (subject = ''): string =>
    ({ bucket: `/${bucket}`, object: `/${bucket}/file` })[subject] ?? '/';
  await seedBucket(member, [], member.newName() + SECRET);
  return {
    served: () => [...OPERATIONS.keys(), 'OPTIONS object'],
    state: () => stateOfBucket(member, bucket, uploadId),
    async prepare(call) {
      const [method, subject, selector = ''] = call.split(' ');
      bucket = /^(PUT|DELETE) bucket$/.test(call) ? member.newName() : await seedBucket(member, [SECRET]);
      if (call === 'DELETE bucket') await asRoot(`PUT /${bucket}`);
      if (method === 'OPTIONS') await asRoot(`PUT /${bucket}?cors`, SETTINGS['cors']!(SECRET));
      if (method === 'DELETE' && selector in GUARDS)
        await asRoot(`PUT /${bucket}?${selector}`, GUARDS[selector]);
      if (selector in SETTINGS)
        await asRoot(`PUT ${pathOf(subject)}?${selector}`, SETTINGS[selector]!(SECRET));
      if (selector !== 'uploadId') return;
      uploadId = /<UploadId>(.*?)</.exec(await asRoot(`POST /${bucket}/file?uploads`))![1]!;
      await asRoot(`PUT /${bucket}/file?partNumber=1&uploadId=${uploadId}`, SECRET);
    },
    send(call, sender) {
      const [method, subject, selector = ''] = call.split(' ');
      const part = method === 'PUT' ? 'partNumber=2&' : '';
      const query =
        { '': '', copy: '', 'list-type': '?list-type=2', uploadId: `?${part}uploadId=${uploadId}` }[
          selector
        ] ?? `?${selector}`;
      const headers = {
        ...(call.endsWith('copy') && { 'x-amz-copy-source': `${bucket}/${SECRET}` }),
        ...(method === 'OPTIONS' && { origin: 'https://page.test', 'access-control-request-method': 'GET' }),
        ...(selector === 'renameObject' && { 'x-amz-rename-source': SECRET }),
        'x-amz-object-attributes': 'ETag',
      };
      const body = BODIES[call] ?? (method === 'PUT' ? SETTINGS[selector]?.('new') : '');
      return sendS3(member, sender, `${method} ${pathOf(subject)}${query}`, { headers, body });
    },
  };
}

export async function webdavSurface(member: GuardedMember): Promise<Surface> {
  let [bucket, lockToken] = ['', ''];
  await seedBucket(member, [], member.newName() + SECRET);
  return {
    served: async () =>
      /Allow ((\w+, )+\w+)/.exec((await sendDav(member, member.root, 'OPTIONS /')).text)![1]!.split(', '),
    state: () => stateOfBucket(member, bucket),
    async prepare(call) {
      bucket = await seedBucket(member, [SECRET]);
      if (!call.startsWith('UNLOCK')) return;
      const { text } = await sendDav(member, member.root, `LOCK /${bucket}/file`, { body: EXCLUSIVE_LOCK });
      lockToken = /opaquelocktoken:[\w-]+/.exec(text)![0];
    },
    send(call, sender) {
      const path =
        { PROPFIND: bucket, 'PROPFIND (top level)': '', MKCOL: `${bucket}/new` }[call] ?? `${bucket}/file`;
      const headers = {
        destination: `/${bucket}/new`,
        'lock-token': lockToken,
        depth: call.startsWith('PROPFIND') ? '1' : '0',
      };
      return sendDav(member, sender, `${withoutRemark(call)} /${path}`, { headers, body: BODIES[call] });
    },
  };
}

export async function ownCallSurface(member: GuardedMember): Promise<Surface> {
  let [bucket, id, path] = ['', '', ''];
  let fileRevision = 0;
  await seedBucket(member, [], member.newName() + SECRET);
  return {
    // Queues have a table of their own.
    served: async () =>
      [...member.host.calls.declared.values()].flatMap((service) =>
        'actions' in service ? Object.keys(service.actions).map((action) => `${service.name} ${action}`) : [],
      ),
    state: () =>
      Promise.all([
        stateOfBucket(member, bucket),
        member.own('access-keys list'),
        member.host.service.revision,
      ]),
    async prepare(call) {
      if (call.endsWith('Keys')) path = (await seedKeys(member)).name;
      if (call.endsWith('Tree'))
        path = await (await ZnodeClient.signedIn(member, member.root)).seed(`/${member.newName()}`);
      bucket = await seedBucket(member, [SECRET, `folder/${SECRET}`]);
      [{ id }] = await Promise.all([
        member.own<{ id: string }>('access-keys add', { user: SECRET }),
        member.own('files remove', { bucket, key: SECRET }),
        member.own('files createSnapshot', { bucket, name: SECRET }),
      ]);
      fileRevision = (await member.own<{ now: number }>('files undoLocate', { bucket })).now;
    },
    send(call, sender) {
      const file = { bucket, key: 'file' };
      const input = {
        'imports keys': {
          source: 1,
          revision: 0,
          keys: [{ name: bucket, value: '', createRevision: 1, modRevision: 1 }],
        },
        'join-agent enrol': { tokenId: 'unknown', tokenSecret: 'wrong' },
        'observers remove (of an unknown one)': { name: 'unknown' },
        'groups set (of an unknown one)': { name: 'unknown', copies: 3 },
        'groups remove (of an unknown one)': { name: 'unknown' },
        'groups drain (of an unknown one)': { member: 'unknown' },
        'namespaces set (of an unknown one)': { name: 'unknown' },
        'namespaces compact (of an unknown one)': { name: 'unknown' },
        'namespaces delete (of an unknown one)': { name: 'unknown' },
        'diagnostics report': { member: member.host.service.memberId, profileMs: 0 },
        'services healthy': { name: 'web' },
        'access-keys add': { user: 'root' },
        'access-keys delete': { id },
        'files setBucket': { quotaBytes: 1_000 },
        'files read': { etag: ETAG, start: 0 },
        'files write': { base64: '', md5: hash('md5', '') },
        'files copy': { from: file, to: { bucket, key: 'new' } },
        'files removeFolder': { key: 'folder/' },
        'files createSnapshot': { name: 'new' },
        'files deleteSnapshot': { name: SECRET },
        'files undoWrite': { writes: [{ key: 'file', existed: false }] },
        'files undoUpload': { base64: '', md5: hash('md5', '') },
        'files undoList': { revision: fileRevision },
        'undo readKeys': { revision: 0, from: path },
        'undo writeKeys': { writes: [{ name: `${path}/new`, modRevision: 0, value: '' }] },
        'undo writeTree (without changes)': { writes: [] },
      }[call];
      return member.ownCall(sender, call, {
        path,
        ...file,
        prefix: '',
        delimiter: '',
        after: '',
        limit: 100,
        ...input,
      });
    },
  };
}

function stateOfBucket(member: GuardedMember, bucket: string, uploadId = ''): Promise<unknown> {
  const files = new FileService(member.groups.get('files')!, { nowMs: Date.now, passedMs: Date.now });
  const question = {
    bucket,
    key: 'file',
    prefix: '',
    delimiter: '',
    after: '',
    uploadId,
    afterNumber: 0,
    limit: 100,
  };
  return Promise.allSettled(
    (['bucket', 'versions', 'uploads', 'parts', 'locks', 'snapshots', 'trash'] as const).map((kind) =>
      files.peek(kind, question),
    ),
  );
}
