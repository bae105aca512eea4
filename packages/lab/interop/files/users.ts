/** Eight clients that write files through any member, and read them back through any other. */
import assert from 'node:assert/strict';
import { hash, randomBytes, randomInt } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { until } from '@synod/network/test/until.ts';
import type { Answer, DoorClient } from '../../../server/test/capabilities/files/door-client.ts';

const USERS = 8;
/** Inline, one block, and several blocks. */
const SIZES = [0, 100, 4096, 4097, 20_000, 20_000, 70_000, 70_000, 200_000, 1_100_000];
/** Every hundredth file has several blobs. */
const LARGE_BYTES = 9_000_000;
const PATIENCE_MS = 15_000;
/** Clients hurry while the test waits for them. Otherwise a slow machine would get ever more files to repair. */
const PAUSE_MS = 2000;

interface SentFile {
  readonly path: string;
  readonly digest: string;
  /** It was acknowledged or seen, so it must be there from now on. */
  isThere: boolean;
}

export class FileUsers {
  readonly totals = { acknowledged: 0, bytes: 0, unanswered: 0, read: 0 };
  private readonly doors: () => readonly DoorClient[];
  private readonly files: SentFile[] = [];
  private readonly wrong: string[] = [];
  private running: Promise<void>[] = [];
  private goal = 0;
  private isRunning = false;

  constructor(doors: () => readonly DoorClient[]) {
    this.doors = doors;
  }

  start(): void {
    this.isRunning = true;
    this.running = Array.from({ length: USERS }, async () => {
      while (this.isRunning) {
        await this.read(await this.write(), this.anyDoor());
        await this.read(this.files[randomInt(this.files.length)]!, this.anyDoor());
        const pauseEndMs = performance.now() + PAUSE_MS * (0.5 + Math.random());
        do await delay(50);
        while (this.isRunning && this.totals.acknowledged >= this.goal && performance.now() < pauseEndMs);
      }
    });
  }

  async stop(): Promise<void> {
    this.isRunning = false;
    await Promise.all(this.running);
    assert.deepEqual(this.wrong, []);
  }

  async untilWritten(count: number): Promise<void> {
    const goal = this.totals.acknowledged + count;
    // Some more, so that the next fault meets writes that are under way.
    this.goal = goal + USERS;
    await until(`${count} more files are written`, () => this.totals.acknowledged >= goal);
  }

  async readAll(door: DoorClient): Promise<void> {
    const left = [...this.files];
    const reader = async (): Promise<void> => {
      while (left.length > 0) {
        const file = left.pop()!;
        await until(`${file.path} is answered`, () => this.read(file, door));
      }
    };
    await Promise.all(Array.from({ length: USERS }, reader));
    assert.deepEqual(this.wrong, []);
  }

  private async write(): Promise<SentFile> {
    const number = this.files.length;
    const bytes = randomBytes(number % 100 === 0 ? LARGE_BYTES : SIZES[number % SIZES.length]!);
    const file = { path: `/team/${number % 7}/${number}`, digest: hash('sha1', bytes), isThere: false };
    this.files.push(file);
    const answer = await answered(this.anyDoor().send(`PUT ${file.path}`, {}, bytes));
    if (answer === undefined) this.totals.unanswered++;
    else if (answer.status !== 200) this.wrong.push(`PUT ${file.path}: ${answer.text}`);
    else {
      file.isThere = true;
      this.totals.acknowledged++;
      this.totals.bytes += bytes.length;
    }
    return file;
  }

  /** A file without an acknowledgement may be missing, but never half there. @returns whether an answer came */
  private async read(file: SentFile, door: DoorClient): Promise<boolean> {
    const wasThere = file.isThere;
    const answer = await answered(door.send(`GET ${file.path}`));
    if (answer === undefined) return false;
    this.totals.read++;
    if (answer.status === 200 && hash('sha1', answer.bytes) === file.digest) file.isThere = true;
    else if (answer.status !== 404 || wasThere)
      this.wrong.push(`GET ${file.path}: ${answer.outcome}, ${answer.bytes.length} bytes`);
    return true;
  }

  private anyDoor(): DoorClient {
    const doors = this.doors();
    return doors[randomInt(doors.length)]!;
  }
}

/** Undefined: no answer came in time, or the member asks for another attempt. */
async function answered(request: Promise<Answer>): Promise<Answer | undefined> {
  const answer = await Promise.race([
    request.catch(() => undefined),
    delay(PATIENCE_MS, undefined, { ref: false }),
  ]);
  return answer?.status === 503 ? undefined : answer;
}
