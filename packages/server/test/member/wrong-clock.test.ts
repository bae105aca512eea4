/** A real member whose clock jumps. The rules for several voters are tested without a platform. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FileService } from '@synod/coordination/files/file-service.ts';
import { DAY_MS } from '@synod/coordination/files/model/limits.ts';
import { until } from '@synod/network/test/until.ts';
import type { Host } from '../../src/host/host.ts';
import { endpointOf, s3At } from '../backup/test-backups.ts';
import { SETTINGS, untilOutcome } from '../capabilities/files/served-doors.ts';
import { run } from '../cli/client/recorded-terminal.ts';
import { TestCluster } from './test-cluster.ts';

const rule = (prefix: string, end: string): string =>
  `<Rule><Status>Enabled</Status><Prefix>${prefix}</Prefix><Expiration>${end}</Expiration></Rule>`;

test('TI2 the only member starts with its clock ten years ahead, keeps all files, and warns', async (t) => {
  let files!: FileService;
  const onHost = ({ groups, time }: Host): void => {
    const open = groups.openState.bind(groups);
    groups.openState = async (options) => {
      const group = await open(options);
      if (group !== undefined) files = new FileService(group.service, time);
      return group;
    };
  };
  const cluster = await TestCluster.started(t, { size: 1, files: SETTINGS, onHost });
  const member = cluster.members[0]!;
  const synod = async (line: string) => (await run([endpointOf(member), ...line.split(' ')])).stdout;
  await untilOutcome(s3At(member), 'GET /', '200');
  for (const path of ['', '/kept', '/trashed', '/worn']) await s3At(member).ok(`PUT /box${path}`);
  await s3At(member).ok('DELETE /box/trashed');
  await s3At(member).ok('POST /box/unfinished?uploads');
  await cluster.stop(member);

  const { now } = Date;
  const wrong = t.mock.method(Date, 'now', () => now() + 3650 * DAY_MS);
  await cluster.startAll();
  const s3 = s3At(member);
  await untilOutcome(s3, 'GET /', '200');
  await files.change('sweep', {});
  const rules = rule('kept', '<Days>1</Days>') + rule('worn', '<Date>2020-01-01T00:00:00Z</Date>');
  await s3.ok('PUT /box?lifecycle', {}, `<LifecycleConfiguration>${rules}</LifecycleConfiguration>`);
  await untilOutcome(s3, 'GET /box/worn', '404 NoSuchKey');
  await s3.ok('GET /box/kept');
  assert.match(await s3.text('/box?uploads'), /unfinished/);
  assert.match(await synod('files ls --trash box'), /trashed/);
  assert.match(await synod('health'), /clock has jumped .* ahead/);

  wrong.mock.restore();
  await until(async () => !/clock has/.test(await synod('health')));
});
