/** The client of S3 and Amazon's credential chain, against mocks. Amazon's host names lead to the mock through a mock of a proxy. */
import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { TargetRefusal } from '../../src/services/backup/backup-problem.ts';
import { openTarget } from '../../src/services/backup/targets/open-target.ts';
import { bucketUrl, s3Access } from '../../src/services/backup/targets/s3-access.ts';
import { s3Place } from '../../src/services/backup/targets/s3-place.ts';
import { isolatedTest } from './isolated-test.ts';

const MOCK = 'http://127.0.0.1:9000';
const KEY = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'secret' };
const HOSTS = ['*.s3.us-east-1', '*.s3.eu-west-1', 'sts.eu-west-1'].map(
  (host) => `DNS:${host}.amazonaws.com`,
);

type Answer = readonly [status: number, body: string, headers?: Record<string, string>];
const error = (code: string, more = '') => `<Error><Code>${code}</Code>${more}</Error>`;

isolatedTest(import.meta, 'a bucket as a target', async (t) => {
  execSync(
    `mount -t tmpfs none /mnt && openssl req -x509 -newkey ed25519 -nodes -subj /CN=mock -addext 'subjectAltName=${HOSTS}' -keyout /mnt/key -out /mnt/ca`,
    { stdio: 'pipe' },
  );
  mkdirSync('/mnt/.aws');
  writeFileSync('/mnt/token', 'token of the pod');
  writeFileSync(
    '/mnt/.aws/credentials',
    '\ufeff[ours]\r\naws_access_key_id = of-profile\r\naws_secret_access_key = secret\r\n',
  );
  writeFileSync(
    '/mnt/.aws/config',
    `[profile ours]\nregion = eu-north-1\nservices = s\n[services s]\ns3 =\n  endpoint_url = ${MOCK}\n`,
  );

  let issued = 0;
  let store: (request: IncomingMessage) => Answer | undefined;
  const role = () => ({
    AccessKeyId: `role-${++issued}`,
    SecretAccessKey: 'secret',
    Token: 'token',
    SessionToken: 'token',
    Expiration: new Date(Date.now() + 3_600_000).toISOString(),
  });
  /** By default, a file's content says who has asked for it, and where. */
  function answerTo(request: IncomingMessage): Answer {
    const { url = '', headers } = request;
    if (/(api\/token|credentials\/)$/.test(url)) return [200, 'role'];
    if (url.endsWith('/role')) return [200, JSON.stringify(role())];
    if (headers.host?.startsWith('sts.')) {
      const fields = Object.entries(role()).map(([name, text]) => `<${name}>${text}</${name}>`);
      const call = 'AssumeRoleWithWebIdentity';
      return [
        200,
        `<${call}Response><${call}Result><Credentials>${fields.join('')}</Credentials></${call}Result></${call}Response>`,
      ];
    }
    const [, id, region] = /Credential=(.*?)\/\d+\/(.*?)\//.exec(headers.authorization!)!;
    return (
      store(request) ?? [200, [id, region, headers.host, headers['x-amz-security-token']].join(' ').trim()]
    );
  }
  function serve(request: IncomingMessage, response: ServerResponse): void {
    const [status, body, headers] = answerTo(request);
    response.writeHead(status, { ...headers, connection: 'close' }).end(body);
  }
  const secure = createTlsServer({ key: readFileSync('/mnt/key'), cert: readFileSync('/mnt/ca') }, serve);
  const plain = createServer(serve).on('connect', ({ headers }, socket) => {
    if (headers['proxy-authorization'] !== `Basic ${btoa('ann:p@ss')}`)
      return void socket.end('HTTP/1.1 407 No\r\n\r\n');
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    secure.emit('connection', socket);
  });
  await once(plain.listen(9000, '127.0.0.1').unref(), 'listening');
  const PROXY = { HTTPS_PROXY: 'ann:p%40ss@127.0.0.1:9000', AWS_CA_BUNDLE: '/mnt/ca' };
  const DIRECT = { ...KEY, AWS_ENDPOINT_URL: MOCK };
  const open = (variables: Record<string, string>) => {
    process.env = {
      HOME: '/mnt',
      AWS_EC2_METADATA_DISABLED: 'true',
      AWS_EC2_METADATA_SERVICE_ENDPOINT: MOCK,
      ...variables,
    };
    return openTarget('s3://logs/a', variables);
  };
  const read = async (variables: Record<string, string>) => `${await open(variables).read('file')}`;
  t.beforeEach(() => {
    issued = 0;
    store = () => undefined;
  });

  await t.test('endpoints and variables are read as people write them', async () => {
    assert.equal(s3Place('s3://logs//a/b/')?.prefix, 'a/b/');
    for (const [given, expected] of [
      ['', 'eu-west-1 https://s3.eu-west-1.amazonaws.com/my.logs/'],
      ['"https://storage.googleapis.com/"\r', 'eu-west-1 https://storage.googleapis.com/my.logs/'],
      ['s3.us-west-004.backblazeb2.com', 'us-west-004 https://s3.us-west-004.backblazeb2.com/my.logs/'],
      ['https://1f.r2.cloudflarestorage.com/my.logs', 'auto https://1f.r2.cloudflarestorage.com/my.logs/'],
      ['my.logs.s3.us-east-2.amazonaws.com', 'us-east-2 https://my.logs.s3.us-east-2.amazonaws.com/'],
    ]) {
      const { region, endpoint } = await s3Access({
        ...KEY,
        AWS_DEFAULT_REGION: " 'eu-west-1'",
        AWS_ENDPOINT_URL: given,
      });
      assert.equal(`${region} ${bucketUrl('my.logs', region, endpoint)}`, expected);
    }
  });

  await t.test('a mistake gets its cause', async () => {
    for (const [variables, cause] of [
      [{ AWS_ENDPOINT_URL: MOCK }, /no credentials for S3.*AWS_PROFILE/],
      [{ AWS_ACCESS_KEY_ID: 'id' }, /set both/],
      [{ AWS_PROFILE: 'typo' }, /no such profile/],
      [{ ...DIRECT, AWS_REGION: 'eu-west-1 # Ireland' }, /AWS_REGION contains a comment/],
      [{ ...DIRECT, AWS_CA_BUNDLE: '/mnt/none' }, /AWS_CA_BUNDLE cannot be read/],
      [{ ...KEY, AWS_ENDPOINT_URL: '127.0.0.1:9000' }, /Begin AWS_ENDPOINT_URL with http:/],
      [{ ...KEY, HTTPS_PROXY: 'http://ann:wrong@127.0.0.1:9000' }, /^(?!.*wrong).*407.*Check HTTPS_PROXY/],
    ] as const)
      await assert.rejects(read(variables), cause);
  });

  await t.test('a bucket in another region is found, through a proxy', async () => {
    store = ({ headers }) =>
      headers.host?.includes('eu-west-1')
        ? undefined
        : [301, error('PermanentRedirect'), { 'x-amz-bucket-region': 'eu-west-1' }];
    assert.equal(await read({ ...KEY, ...PROXY }), 'id eu-west-1 logs.s3.eu-west-1.amazonaws.com');
    store = ({ headers }) =>
      headers.authorization?.includes('/home/')
        ? undefined
        : [400, error('AuthorizationHeaderMalformed', '<Region>home</Region>')];
    assert.equal(
      await read({ ...DIRECT, http_proxy: '127.0.0.1:1', no_proxy: 'a, 127.0.0.1' }),
      'id home 127.0.0.1:9000',
    );
  });

  await t.test('a profile gives the key, the region and the endpoint', async () => {
    assert.equal(await read({ AWS_PROFILE: '"ours"' }), 'of-profile eu-north-1 127.0.0.1:9000');
  });

  for (const [name, variables] of Object.entries({
    'an instance': { AWS_EC2_METADATA_DISABLED: 'false' },
    'a container': { AWS_CONTAINER_CREDENTIALS_FULL_URI: `${MOCK}/role` },
    'a web identity': { AWS_WEB_IDENTITY_TOKEN_FILE: '/mnt/token', AWS_ROLE_ARN: 'arn:aws:iam::1:role/r' },
  }))
    await t.test(`the role of ${name} is renewed when it expires, or when the store says so`, async (t) => {
      t.mock.timers.enable({ apis: ['Date'], now: Date.now() });
      const target = open({ ...PROXY, AWS_REGION: 'eu-west-1', ...variables });
      const signs = async (id: string) =>
        assert.equal(`${await target.read('file')}`, `${id} eu-west-1 logs.s3.eu-west-1.amazonaws.com token`);
      await signs('role-1');
      await signs('role-1');
      t.mock.timers.tick(7_200_000);
      await signs('role-2');
      store = () => (issued === 2 ? [400, error('ExpiredToken')] : undefined);
      await signs('role-3');
    });

  await t.test('a wrong clock follows the clock of the store', async () => {
    store = ({ headers }) =>
      headers['x-amz-date']?.includes('20200101T')
        ? [200, 'in time']
        : [403, error('RequestTimeTooSkewed'), { date: 'Wed, 01 Jan 2020 12:00:00 GMT' }];
    assert.equal(await read(DIRECT), 'in time');
  });

  await t.test(
    'B10 a listing of versions goes on after its first page, and an outage is no empty listing',
    async () => {
      const entry = (kind: string, id: string, isLatest = false) =>
        `<${kind}><Key>a/packs/p</Key><VersionId>${id}</VersionId><IsLatest>${isLatest}</IsLatest></${kind}>`;
      const page = (body: string): Answer => [200, `<ListVersionsResult>${body}</ListVersionsResult>`];
      const first = page(
        `<IsTruncated>true</IsTruncated><NextKeyMarker>a/packs/p</NextKeyMarker><NextVersionIdMarker>2</NextVersionIdMarker>${entry('DeleteMarker', '3', true)}${entry('Version', '2')}`,
      );
      const kept = async (second: Answer) => {
        store = ({ url }) => (url!.endsWith('key-marker=a%2Fpacks%2Fp&version-id-marker=2') ? second : first);
        return (await open(DIRECT).keptVersions!('packs'))?.map(({ version }) => version);
      };
      assert.deepEqual(await kept(page(entry('Version', '1'))), ['2', '1']);
      await assert.rejects(kept([507, '']), /status 507/);
      for (const answer of [
        [501, error('NotImplemented')],
        [200, '<ListBucketResult/>'],
      ] as const) {
        store = () => answer;
        assert.equal(await open(DIRECT).keptVersions!('packs'), undefined);
      }
    },
  );

  await t.test('a retained file counts as written only if it has the same bytes', async () => {
    store = ({ method }) => (method === 'GET' ? [200, 'same'] : [409, error('ObjectLockedByBucketPolicy')]);
    await open(DIRECT).write('file', Buffer.from('same'));
    await assert.rejects(open(DIRECT).write('file', Buffer.from('other')), TargetRefusal);
    await assert.rejects(open(DIRECT).remove('file'), TargetRefusal);
  });

  await t.test('B11 a lock that the store will not change counts only if it lasts long enough', async () => {
    const retention = (mode: string, untilMs: number) =>
      `<Retention xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Mode>${mode}</Mode><RetainUntilDate>${new Date(untilMs).toISOString()}</RetainUntilDate></Retention>`;
    const digestOf = (mode: string) => hash('md5', retention(mode, 2000), 'base64');
    /** The store extends a lock only in the mode that it accepts. @returns the digests of the attempts */
    async function extend(present: string, accepted = 'none'): Promise<unknown[]> {
      const attempts: unknown[] = [];
      store = ({ method, headers }) => {
        if (method === 'GET') return [200, present];
        attempts.push(headers['content-md5']);
        const answer = { 'x-amz-version-id': '1' };
        return attempts.at(-1) === digestOf(accepted) ? [200, ''] : [403, error('AccessDenied'), answer];
      };
      await open(DIRECT).retain!('file', { mode: 'GOVERNANCE', untilMs: 2000 });
      return attempts;
    }
    assert.deepEqual(await extend(retention('GOVERNANCE', 1000), 'GOVERNANCE'), [digestOf('GOVERNANCE')]);
    assert.deepEqual(await extend(retention('COMPLIANCE', 2000)), [digestOf('GOVERNANCE')]);
    assert.deepEqual(
      await extend(retention('COMPLIANCE', 1000), 'COMPLIANCE'),
      ['GOVERNANCE', 'COMPLIANCE'].map(digestOf),
    );
    await assert.rejects(extend(retention('GOVERNANCE', 1000)), TargetRefusal);
  });

  await t.test(
    'an empty upload has the length that GCS requires, and a cut listing is an error',
    async () => {
      store = ({ headers }) => (headers['content-length'] === '0' ? undefined : [411, '']);
      await open(DIRECT).write('file', new Uint8Array());
      store = () => [200, '<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>'];
      await assert.rejects(open(DIRECT).list('backups'), /does not answer ListObjectsV2/);
    },
  );
});
