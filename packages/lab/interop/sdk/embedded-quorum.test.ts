/** Three applications with a member inside each, all writing, while each of them is killed in turn. */
import assert from 'node:assert/strict';
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { target } from '../../harness/target.ts';
import type { ApplicationOptions, Progress, Question } from './embedded-process.ts';

const NAMES = ['a', 'b', 'c'] as const;
const LANES = 20;
/** After a kill, wait until each of the others has made this many writes. More than were in flight. */
const WRITES_AFTER_KILL = 200;

class Application {
  private readonly options: Omit<ApplicationOptions, 'firstWrites'>;
  private process: ChildProcess | undefined;

  constructor(options: Omit<ApplicationOptions, 'firstWrites'>) {
    this.options = options;
    writeFileSync(options.acknowledgedFile, Buffer.alloc(4 * LANES));
  }

  get name(): string {
    return this.options.member.name;
  }

  /** The number of acknowledged writes of each lane. */
  acknowledged(): readonly number[] {
    const bytes = readFileSync(this.options.acknowledgedFile);
    return Array.from({ length: LANES }, (_, lane) => bytes.readUInt32LE(4 * lane));
  }

  /** Resolves when its member serves, which needs a majority. */
  async start(): Promise<void> {
    const options: ApplicationOptions = { ...this.options, firstWrites: this.acknowledged() };
    const path = fileURLToPath(new URL('embedded-process.ts', import.meta.url));
    this.process = fork(path, [JSON.stringify(options)]);
    assert.deepEqual(await once(this.process, 'message'), ['serving', undefined]);
  }

  async kill(): Promise<void> {
    if (this.process === undefined || this.process.signalCode !== null) return;
    const exit = once(this.process, 'exit');
    this.process.kill('SIGKILL');
    await exit;
  }

  async ask<Answer = Progress>(question: Question): Promise<Answer> {
    const answer = once(this.process!, 'message');
    this.process!.send(question);
    return (await answer)[0] as Answer;
  }
}

async function startApplications(context: TestContext): Promise<readonly Application[]> {
  const directory = mkdtempSync(join(tmpdir(), 'synod-embedded-'));
  const ports = await freePorts(NAMES.length);
  const peers = Object.fromEntries(NAMES.map((name, at) => [name, `http://127.0.0.1:${ports[at]}`]));
  const protocol = target.name === 'synod-paxos' ? 'paxos' : 'raft';
  const applications = NAMES.map(
    (name) =>
      new Application({
        member: { name, peers, protocol, dataDirectory: join(directory, name) },
        lanes: LANES,
        acknowledgedFile: join(directory, `${name}.acknowledged`),
      }),
  );
  context.after(async () => {
    await Promise.all(applications.map((application) => application.kill()));
    rmSync(directory, { recursive: true, force: true });
  });
  await Promise.all(applications.map((application) => application.start()));
  return applications;
}

test('embedded members: killing any of three loses no acknowledged write, and the others go on within two seconds', {
  skip: target.name === 'etcd' && 'it is about members inside an application',
}, async (context) => {
  const applications = await startApplications(context);
  const gapsMs: number[] = [];
  for (const killed of applications) {
    const others = applications.filter((application) => application !== killed);
    await Promise.all(others.map((other) => other.ask('startTiming')));
    await killed.kill();
    for (const other of others) {
      let progress = await other.ask('progress');
      for (; progress.writes < WRITES_AFTER_KILL; progress = await other.ask('progress')) await sleep(20);
      gapsMs.push(Math.round(progress.longestGapMs));
    }
    await killed.start();
  }
  context.diagnostic(`longest time without an acknowledged write: ${gapsMs.join(', ')} ms`);

  await Promise.all(applications.map((application) => application.ask('stop')));
  for (const reader of applications) {
    const keys = new Set(await reader.ask<readonly string[]>('keys'));
    for (const writer of applications)
      for (const [lane, count] of writer.acknowledged().entries())
        for (let write = 0; write < count; write++)
          assert.ok(keys.has(`load/${writer.name}/${lane}/${write}`), `${reader.name} has each write`);
  }
  assert.ok(Math.max(...gapsMs) <= 2_000, 'the others go on within two seconds');
});
