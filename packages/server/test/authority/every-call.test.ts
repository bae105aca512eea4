/** Every call of every protocol answers every caller as docs/internals/spec/authority.md says. PostgreSQL's table is in the interop tests. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CAPABILITIES } from '../../src/capabilities/list.ts';
import { flagsWith } from '../../src/member/config/flags.ts';
import { checkTable } from './authority-table.ts';
import { consulSurface, dnsSurface } from './consul-requests.ts';
import { dashboardSurface } from './dashboard-requests.ts';
import { etcdSurface, plainSurface } from './etcd-requests.ts';
import { ownCallSurface, s3Surface, webdavSurface } from './file-requests.ts';
import { GuardedMember } from './guarded-member.ts';
import { peerSurface } from './peer-requests.ts';
import { queueSurface, topicSurface } from './queue-requests.ts';
import { wordSurface, zookeeperSurface } from './zookeeper-requests.ts';

const FLAGS = flagsWith(CAPABILITIES);

const member = new GuardedMember(['--audit-log=audit']);

test('a member has no kind of address without a table', () => {
  const kinds = Object.keys(FLAGS).flatMap((flag) => /^listen-(.*)-urls$/.exec(flag)?.[1] ?? []);
  assert.equal(
    kinds.sort().join(' '),
    'client client-http consul dashboard dns metrics peer postgres postgres-read s3 sqs webdav zookeeper',
  );
});

checkTable('Plain HTTP', member, plainSurface);
checkTable('etcd', member, etcdSurface);
checkTable('Consul', member, consulSurface);
checkTable('DNS', member, dnsSurface);
checkTable("ZooKeeper's words and pages", member, wordSurface);
checkTable('ZooKeeper', member, zookeeperSurface);
checkTable('Peers', member, peerSurface);
checkTable('S3', member, s3Surface);
checkTable('WebDAV', member, webdavSurface);
checkTable("Synod's own calls", member, ownCallSurface);
// These come last, because the metrics show the names of their queues to everyone.
checkTable('Dashboard', member, dashboardSurface);
checkTable('Queues', member, queueSurface);
checkTable('Topics', member, topicSurface);
