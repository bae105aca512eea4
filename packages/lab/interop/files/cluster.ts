/** Real members that serve files without signatures, and what an operator does to them. */
import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { until } from '@synod/network/test/until.ts';
import type { FilesHealth } from '../../../server/src/capabilities/files/core/health-report.ts';
import { DoorClient } from '../../../server/test/capabilities/files/door-client.ts';
import { type Ran, run } from '../../../server/test/cli/client/recorded-terminal.ts';
import { Cluster } from '../../harness/cluster.ts';
import { MemberProcess } from '../../harness/member-process.ts';

const flagsFor = (port: number) => [`--listen-s3-urls=http://127.0.0.1:${port}`, '--files-reserve-bytes=0'];

export function doorOf({ options }: MemberProcess): DoorClient {
  return new DoorClient(Number(options.extraFlags[0]!.split(':').at(-1)));
}

export function blobDirectory({ options }: MemberProcess): string {
  return join(options.dataDir, 'groups', 'files-blobs');
}

export function blobFiles(member: MemberProcess): string[] {
  return globSync(join(blobDirectory(member), '??', '*'));
}

export function synodAt({ endpoint }: MemberProcess, line: string): Promise<Ran> {
  return run([...line.split(' '), `--endpoints=${endpoint}`, '--command-timeout=60s']);
}

/** Three members with the bucket `team`. */
export async function startFileCluster(t: TestContext): Promise<Cluster> {
  const ports = await freePorts(3);
  const cluster = await Cluster.start({ flagsOf: (place) => flagsFor(ports[place]!) });
  t.after(() => cluster.destroy());
  await untilHealthy(cluster.members[0]!);
  await until(
    'the bucket is made',
    async () => (await synodAt(cluster.members[0]!, 'files bucket team')).code === 0,
  );
  return cluster;
}

export async function untilHealthy(asked: MemberProcess): Promise<FilesHealth> {
  let ran: Ran | undefined;
  await until('the files are healthy', async () => {
    ran = await synodAt(asked, 'files health -w json');
    return ran.code === 0 || delay(200, false);
  }).catch(() => assert.fail(`${ran?.stdout}${ran?.stderr}${asked.logTail()}`));
  return JSON.parse(ran!.stdout);
}

export async function addMember(cluster: Cluster, name: string): Promise<MemberProcess> {
  const asked = cluster.members[0]!;
  const { options, peerUrl } = await cluster.recruit(name);
  const member = new MemberProcess({ ...options, extraFlags: flagsFor((await freePorts(1))[0]!) });
  cluster.members.splice(-1, 1, member);
  await until(`${name} is added`, async () => {
    await synodAt(asked, `member add ${name} --peer-urls=${peerUrl}`);
    return (await synodAt(asked, 'member list')).stdout.includes(peerUrl);
  });
  await member.start();
  return member;
}

/** A running member must stop by itself. */
export async function removeMember(cluster: Cluster, member: MemberProcess): Promise<void> {
  const asked = cluster.members.find((other) => other !== member)!;
  await until(`${member.name} is removed`, async () => {
    const { code, stdout } = await synodAt(asked, 'member list');
    const line = stdout.split('\n').find((one) => one.includes(member.peerUrl));
    if (line !== undefined) await synodAt(asked, `member remove ${line.split(',')[0]}`);
    return code === 0 && line === undefined;
  });
  await member.untilExit(120_000);
  cluster.members.splice(cluster.members.indexOf(member), 1);
}
