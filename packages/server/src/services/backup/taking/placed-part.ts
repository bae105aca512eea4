/**
 * The store of a group as a part of a backup, from whichever host has it. The image lives as long as its stream:
 *
 *     question   a frame of JSON
 *     answer     a frame of JSON, a frame for each piece, and an empty frame
 *     frame      length u32 · bytes
 */

import type { Socket } from 'node:net';
import { addAbortSignal } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { MemberId } from '@synod/consensus';
import { SHIPPED_MODULES, type StateModule } from '@synod/coordination';
import { SPARE_TIME } from '@synod/runtime/time/spare-time.ts';
import { pollUntil } from '@synod/runtime/time/waiting.ts';
import type { BackupUnderWay, CapturedPart } from '../../../host/contract/backup.ts';
import type { BasicHost } from '../../../host/host.ts';
import { frameOf, readFrame } from '../../../host/stream-frames.ts';
import { BackupProblem } from '../backup-problem.ts';
import { CAPTURE_POLL_MS, IMAGE_STREAM, MOMENT_WAIT_MS, STORE_CHUNK_BYTES } from './limits.ts';
import { storeObstacle, storePart } from './store-part.ts';

interface ImageQuestion {
  readonly group: string;
  /** Their names. */
  readonly modules: readonly string[];
  /** `open`: a copy that takes part in the group. */
  readonly needs: 'quorum' | 'open' | 'stored';
}

export interface PlacedPart {
  readonly part: CapturedPart;
  readonly hasQuorum: boolean;
}

/**
 * Captures the group now, with everything that it had committed before if it has a quorum. Call it in `BackupShare.prepare`.
 * @param modules as in `GroupStateOptions`. All are among those of group 0.
 * @returns undefined if no host gives it
 */
export async function capturePlaced(
  host: Pick<BasicHost, 'groups' | 'streams' | 'service' | 'reaches'>,
  { name, modules }: { readonly name: string; readonly modules: readonly StateModule[] },
  { ended, takesStored }: BackupUnderWay,
): Promise<PlacedPart | undefined> {
  const self = host.service.memberId;
  for (const needs of ['quorum', takesStored ? 'stored' : 'open'] as const) {
    const question = { group: name, modules: modules.map((module) => module.name), needs };
    const hosts = host.groups.hostsOf(name).filter((id) => host.reaches(id));
    for (const id of hosts.sort((a, b) => Number(b === self) - Number(a === self))) {
      // This member's own copy may be in another process. If a host fails, another may have a sound copy.
      const part = await captureAt(host, id, question, ended).catch(() => ended.throwIfAborted());
      if (part) return { part, hasQuorum: needs === 'quorum' };
    }
  }
  return undefined;
}

/** Answers `capturePlaced`. */
export async function giveImage(host: Pick<BasicHost, 'groups'>, stream: Socket): Promise<void> {
  const ending = new AbortController();
  stream.on('close', () => ending.abort());
  const question = JSON.parse(String(await readFrame(stream))) as ImageQuestion;
  stream.resume();
  const part = await captureOwn(host, question, ending.signal);
  async function* frames(): AsyncGenerator<Uint8Array> {
    yield frameOf(Buffer.from(JSON.stringify({ estimatedBytes: part?.estimatedBytes })));
    for await (const run of part?.runs() ?? [])
      for await (const piece of run.read()) {
        if (piece.length > 0) yield frameOf(piece);
        await SPARE_TIME.turn();
      }
    yield frameOf(Buffer.alloc(0));
  }
  await pipeline(frames, stream);
}

async function captureOwn(
  { groups }: Pick<BasicHost, 'groups'>,
  { group: name, modules, needs }: ImageQuestion,
  ended: AbortSignal,
): Promise<CapturedPart | undefined> {
  if (needs === 'quorum' && !(await groups.catchUp(name))) return undefined;
  if (needs === 'open' && groups.list().find((group) => group.name === name)?.status === undefined)
    return undefined;
  const state = await groups.storedState({ name, modules: modules.map((one) => SHIPPED_MODULES.named(one)) });
  if (state === undefined) return undefined;
  // The part is captured in the same turn as the check.
  const attempt = () => {
    if (storeObstacle(name, state.service) !== undefined)
      return state.service.backupObstacle() === 'stopped' && null;
    ended.throwIfAborted();
    const { isEmpty, ...part } = storePart(name, state.service, ended);
    return part;
  };
  return (await pollUntil(attempt, { everyMs: CAPTURE_POLL_MS, timeoutMs: MOMENT_WAIT_MS })) ?? undefined;
}

async function captureAt(
  { streams }: Pick<BasicHost, 'streams'>,
  member: MemberId,
  question: ImageQuestion,
  ended: AbortSignal,
): Promise<CapturedPart | undefined> {
  const { group: name } = question;
  const stream = addAbortSignal(ended, await streams.open(member, IMAGE_STREAM));
  stream.write(frameOf(Buffer.from(JSON.stringify(question))));
  const { estimatedBytes } = JSON.parse(String(await readFrame(stream))) as { estimatedBytes?: number };
  if (estimatedBytes === undefined) return void stream.destroy();
  async function* read(): AsyncGenerator<Uint8Array> {
    try {
      for (let piece = await readFrame(stream); piece.length > 0; piece = await readFrame(stream))
        yield piece;
    } catch {
      throw new BackupProblem(`a host of the group ${name} has stopped giving it. Try again`);
    } finally {
      stream.destroy();
    }
  }
  return { name, estimatedBytes, chunkBytes: STORE_CHUNK_BYTES, runs: () => [{ read }] };
}
