/** Checks the puts of a writer after it has stopped. They must hold after any faults of the cluster. */
import assert from 'node:assert/strict';
import type { MemberProcess } from '../../harness/member-process.ts';
import { GrpcChannel } from './grpc/channel.ts';
import { prefixEnd, type RevisedValue, range } from './grpc/key-value.ts';
import type { Writer } from './writer.ts';

const PAGE_KEYS = 5_000;

/** Reads all keys with the prefix from this member, and the revision of the read. */
async function readAll(
  member: MemberProcess,
  prefix: string,
): Promise<{ revision: number; values: RevisedValue[] }> {
  const channel = new GrpcChannel(member);
  const values: RevisedValue[] = [];
  let key = prefix;
  for (;;) {
    const page = await range(channel, { key, rangeEnd: prefixEnd(prefix), limit: PAGE_KEYS });
    values.push(...page.values);
    if (page.values.length < PAGE_KEYS) {
      channel.close();
      return { revision: page.revision, values };
    }
    key = `${values.at(-1)!.key}\0`;
  }
}

/** Checks that every member has each acknowledged put exactly once, at its revision, and that no revision is missing. */
export async function expectNothingLost(
  members: readonly MemberProcess[],
  writer: Writer,
  firstRevision: number,
): Promise<void> {
  for (const member of members) {
    const { revision, values } = await readAll(member, writer.prefix);
    const found = new Map(values.map((value) => [value.key, value]));
    for (const [key, acknowledged] of writer.acknowledged) {
      const value = found.get(key);
      assert.ok(value, `${member.name} has ${key}, acknowledged at revision ${acknowledged.revision}`);
      assert.equal(value.modRevision, acknowledged.revision, `${member.name}: the revision of ${key}`);
      assert.equal(value.value, acknowledged.value);
    }
    // S2: each key was written at most once, even if its put was not acknowledged.
    assert.ok(values.every((value) => value.version === 1 && value.createRevision === value.modRevision));
    // S3: each write creates one revision, so the revisions of all keys are consecutive.
    const revisions = values.map((value) => value.modRevision).sort((left, right) => left - right);
    assert.equal(revisions[0], firstRevision);
    assert.equal(revisions.at(-1), revision);
    assert.equal(revisions.length, revision - firstRevision + 1, `${member.name} has no gap`);
  }
}
