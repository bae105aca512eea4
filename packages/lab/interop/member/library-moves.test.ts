/** A member of `synod/consensus` moves while the others run the last release, and then goes back to that release. */
import assert from 'node:assert/strict';
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import * as present from '@synod/library/replicate.ts';
import { counter } from '@synod/library/test/counter.ts';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { eventually, until } from '@synod/network/test/until.ts';
import { EARLIER_RELEASES, earlierRelease } from '../../harness/earlier-release.ts';

for (const protocol of ['raft', 'paxos'] as const)
  test(`${protocol}: a member moves among members of 0.11, and no copy of theirs starts`, async (context) => {
    const { directory } = earlierRelease(EARLIER_RELEASES[11]);
    const earlier: typeof present = await import(
      join(directory, 'packages/server/src/replicated/replicate.ts')
    );
    const [m0, m1, m2, moved] = (await freePorts(4)).map((port) => `http://127.0.0.1:${port}`) as [
      string,
      string,
      string,
      string,
    ];
    const open = (library: typeof present, name: string, changed = {}, folder = name) =>
      library.replicate(counter(), {
        name,
        protocol,
        peers: { m0, m1, m2, ...changed },
        dataDirectory: join(directory, folder),
      });
    const members = await Promise.all(['m0', 'm1', 'm2'].map((name) => open(earlier, name)));
    context.after(async () => {
      await Promise.all(members.map((member) => member.close()));
      rmSync(directory, { recursive: true });
    });
    let id = 0;
    const work = async (): Promise<void> => {
      for (const member of members) {
        id++;
        assert.equal(await eventually('a result', () => member.submit({ add: 1 }, { id })), id);
      }
    };
    await work();
    await members[1]!.close();
    cpSync(join(directory, 'm1'), join(directory, 'copy'), { recursive: true });
    members[1] = await open(earlier, 'm1');
    await assert.rejects(open(present, 'm1', { m1: moved }, 'copy'), /'m1' was found running/);

    for (const library of [present, earlier]) {
      await members[0]!.close();
      members[0] = await open(library, 'm0', { m0: moved });
      await work();
      await until('all list the new address', () =>
        members.every((member) => member.members.some(({ address }) => address === moved)),
      );
    }
  });
