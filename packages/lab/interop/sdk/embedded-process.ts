/**
 * An application with a member inside that writes all the time. It repeats a write until it is acknowledged, and then records that in
 * a file, which outlives the process: `fork(path, [JSON.stringify(options)])`.
 */
import { openSync, writeSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { SynodError } from '@synod/sdk';
import { type MemberOptions, openMember } from '../../../server/src/embedded/open-member.ts';

export interface ApplicationOptions {
  readonly member: MemberOptions & { readonly name: string };
  /** Each lane has one write in flight. */
  readonly lanes: number;
  /** Holds the number of acknowledged writes of each lane, with 4 bytes for each. */
  readonly acknowledgedFile: string;
  /** The first write of each lane: those before it were made by earlier processes. */
  readonly firstWrites: readonly number[];
}

export type Question = 'startTiming' | 'progress' | 'keys' | 'stop';

export interface Progress {
  /** Writes acknowledged since timing started. */
  readonly writes: number;
  /** The longest time without an acknowledged write. */
  readonly longestGapMs: number;
}

/** Leaves processor time for the start of the next member on a small machine. */
const PAUSE_MS = 5;

const options = JSON.parse(process.argv[2]!) as ApplicationOptions;
const { name } = options.member;
const member = await openMember(options.member);
const { synod } = member;
const file = openSync(options.acknowledgedFile, 'r+');
let isStopping = false;
let writes = 0;
let lastMs = performance.now();
let longestGapMs = 0;

async function runLane(lane: number): Promise<void> {
  const counter = Buffer.alloc(4);
  for (let next = options.firstWrites[lane]!; !isStopping; ) {
    try {
      await synod.put(`load/${name}/${lane}/${next}`, 'x'.repeat(100));
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      continue;
    }
    counter.writeUInt32LE(++next);
    writeSync(file, counter, 0, 4, 4 * lane);
    writes++;
    const nowMs = performance.now();
    longestGapMs = Math.max(longestGapMs, nowMs - lastMs);
    lastMs = nowMs;
    await sleep(PAUSE_MS);
  }
}

const lanes = Promise.all(Array.from({ length: options.lanes }, (_, lane) => runLane(lane)));

async function keysOfAll(): Promise<readonly string[]> {
  const keys: string[] = [];
  for await (const { key } of synod.list({ prefix: 'load/' }, { keysOnly: true })) keys.push(key);
  return keys;
}

async function answer(question: Question): Promise<Progress | readonly string[]> {
  switch (question) {
    case 'startTiming':
      writes = 0;
      longestGapMs = 0;
      lastMs = performance.now();
      break;
    case 'progress':
      break;
    case 'keys':
      return await keysOfAll();
    case 'stop':
      isStopping = true;
      await lanes;
  }
  return { writes, longestGapMs };
}

process.on('message', async (question: Question) => process.send!(await answer(question)));
process.once('disconnect', () => process.exit());
process.send!('serving');
