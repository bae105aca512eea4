/** Runs the first programs of the README and of the page on the cores, as the pages have them. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { createMultiPaxos, createRaft } from '@synod/consensus/standalone/cores.ts';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { scratchDirectory } from '@synod/runtime/test/scratch-directory.ts';

/** The page's first program with this import, in which `standIn` takes the import's place. */
function programOf(page: string, imported: string, standIn: string): string {
  const line = new RegExp(`^import \\{ ${imported} \\} .*`, 'm');
  const text = readFileSync(new URL(`../../../${page}`, import.meta.url), 'utf8');
  const program = text.split(/^```.*\n/m).find((block) => line.test(block));
  assert.ok(program, `${page} no longer imports ${imported}. Adapt this test.`);
  return program.replace(line, standIn);
}

/** Member a says when it has been alone for as long as a command may wait. */
const WATCHED_REPLICATE = `
import { replicate as open } from '${import.meta.resolve('../src/replicate.ts')}';
async function replicate(machine, options) {
  const member = await open(machine, options);
  if (options.name === 'a') member.submit(0).catch(() => console.log('alone'));
  return member;
}`;

test("the README's counter waits for a second process that starts late", async (context) => {
  const ends: (() => Promise<unknown>)[] = [];
  context.after(() => Promise.all(ends.map((end) => end())));
  const cwd = scratchDirectory(context);
  const ports = await freePorts(3);
  const program = programOf('README.md', 'replicate', WATCHED_REPLICATE);
  writeFileSync(
    join(cwd, 'counter.mjs'),
    program.replace(/:700(\d)/g, (_, number) => `:${ports[number - 1]}`),
  );
  const start = (name: string) => {
    const child = spawn(process.execPath, ['counter.mjs', name], {
      cwd,
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    const exited = once(child, 'exit');
    ends.push(async () => child.kill('SIGKILL') && exited);
    const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
    return async () => (await lines.next()).value ?? assert.fail(`${name} has ended`);
  };
  const lineOfA = start('a');
  assert.equal(await lineOfA(), 'alone');
  const totals = await Promise.all([lineOfA(), start('b')()]);
  assert.deepEqual(totals.sort(), ['1', '2']);
  assert.equal(await start('c')(), '3');
});

for (const create of [createRaft, createMultiPaxos])
  test(`the cores' example stores its writes in order, with ${create.name}`, async () => {
    const stored: Uint8Array[] = [];
    /** The newest ends first, as it may in a pool of threads. */
    const unfinished: (() => void)[] = [];
    const program = programOf('docs/use/cores.md', 'createRaft', '').replace('[1, 2, 3]', '[1]');
    const start = () => {
      const member = { applied: [] as number[], tick: (): void => undefined };
      const given = {
        createRaft: create,
        setInterval: (tick: () => void) => Object.assign(member, { tick }),
        network: { onMessage() {} },
        state: { apply: (command: Uint8Array) => member.applied.push(...command) },
        storage: {
          readAll: () => stored,
          appendAndSync: (bytes: Uint8Array) =>
            new Promise((done) => unfinished.push(() => done(stored.push(bytes)))),
        },
      };
      const run = new Function(...Object.keys(given), `${stripTypeScriptTypes(program)}; return core`);
      return Object.assign(member, { core: run(...Object.values(given)) as ReturnType<typeof create> });
    };
    const settle = async ({ tick }: { tick(): void }): Promise<void> => {
      for (let turn = 0; turn < 100; turn++) {
        tick();
        await nextTurn();
        unfinished.pop()?.();
      }
    };
    const first = start();
    await settle(first);
    for (const command of [1, 2, 3]) {
      first.core.propose([Uint8Array.of(command)]);
      first.tick();
    }
    await settle(first);
    const second = start();
    await settle(second);
    assert.deepEqual(first.applied, [1, 2, 3]);
    assert.deepEqual(second.applied, [1, 2, 3]);
  });
