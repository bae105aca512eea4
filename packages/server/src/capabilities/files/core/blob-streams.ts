/**
 * Carries the keepers' requests between members, one at a time on each of a few streams. The file store's thread opens its own.
 * Those of other members arrive at the peers' port, so the member's thread passes their bytes on.
 */
import type { Socket } from 'node:net';
import { memberId } from '@synod/consensus';
import type { BlobAnswer, BlobRequest } from '@synod/coordination/files/blobs/keeper-ports.ts';
import { FileRefusal } from '@synod/coordination/files/model/file-refusal.ts';
import { JobSlots } from '../../../base/runtime/job-slots.ts';
import type { MemberStreams } from '../../../engine/groups/groups-api.ts';
import { type BlobFrame, readFrame, writeFrame } from './blob-frames.ts';
import { freeBytesNow } from './thread-calls.ts';

/** The number is the version of the frames. */
const STREAM_NAME = 'blobs-1';
const TRANSFERS_OF_PEER_MAX = 8;
/** A request fails when its stream has been still for this long. */
const STILL_MS = { probe: 10_000, fetch: 10_000, store: 30_000 };

interface Peer {
  readonly idle: Socket[];
  readonly transfers: JobSlots;
}

export function serveBlobs(
  streams: MemberStreams,
  serve: (request: BlobRequest) => Promise<BlobAnswer>,
): void {
  streams.serve(STREAM_NAME, (stream) => void answerAll(stream, serve));
}

export class BlobStreams {
  private readonly streams: Pick<MemberStreams, 'open'>;
  private readonly peers = new Map<string, Peer>();

  constructor(streams: Pick<MemberStreams, 'open'>) {
    this.streams = streams;
  }

  async call(member: string, request: BlobRequest): Promise<BlobAnswer> {
    const peer = this.peers.get(member) ?? { idle: [], transfers: new JobSlots(TRANSFERS_OF_PEER_MAX) };
    this.peers.set(member, peer);
    const exchange = () => this.exchange(member, peer, request);
    const frame = await (request.kind === 'probe' ? exchange() : peer.transfers.run(exchange));
    if (frame?.kind !== 'answer')
      throw new FileRefusal(frame?.kind === 'noSpace' ? 'noSpace' : 'unavailable');
    const [disk = 0, freeBytes = 0] = frame.numbers;
    if (request.kind === 'fetch') return { disk, freeBytes, bytes: frame.bytes };
    return { disk, freeBytes, zone: frame.bytes && new TextDecoder().decode(frame.bytes) };
  }

  private async exchange(
    member: string,
    { idle }: Peer,
    request: BlobRequest,
  ): Promise<BlobFrame | undefined> {
    while (idle.at(-1)?.destroyed) idle.pop();
    const stream = idle.pop() ?? (await this.open(member));
    if (stream === undefined) return undefined;
    stream.setTimeout(STILL_MS[request.kind]);
    const [answer] = await Promise.all([readFrame(stream), writeFrame(stream, frameOf(request))]);
    // It flows while it is idle, so that its end is noticed.
    if (answer !== undefined) idle.push(stream.setTimeout(0).resume());
    return answer;
  }

  private async open(member: string): Promise<Socket | undefined> {
    // The member may be down. The caller treats it so.
    const stream = await this.streams.open(memberId(member), STREAM_NAME).catch(() => undefined);
    const destroy = () => stream?.destroy();
    return stream?.on('timeout', destroy).on('end', destroy);
  }
}

async function answerAll(
  stream: Socket,
  serve: (request: BlobRequest) => Promise<BlobAnswer>,
): Promise<void> {
  stream.on('end', () => stream.destroy());
  for (;;) {
    const request = requestOf(await readFrame(stream));
    if (request === undefined) break;
    const answer = await serve(request).then(
      (answer) => answerFrame(request, answer),
      ({ code }: FileRefusal): BlobFrame => ({
        kind: code === 'noSpace' ? code : 'unavailable',
        numbers: [],
      }),
    );
    await writeFrame(stream, answer);
    if (answer.bytes !== undefined && !stream.destroyed) freeBytesNow(answer.bytes);
  }
  stream.destroy();
}

function frameOf(request: BlobRequest): BlobFrame {
  if (request.kind === 'probe') return { kind: 'probe', numbers: [] };
  const { life, number, size } = request.blob;
  if (request.kind === 'store') return { kind: 'store', numbers: [life, number, size], bytes: request.bytes };
  return { kind: 'fetch', numbers: [life, number, size, request.block] };
}

/** Unless the answer has a block, its bytes are the zone. An earlier release ignores them. */
function answerFrame({ kind }: BlobRequest, { disk, freeBytes, zone, bytes }: BlobAnswer): BlobFrame {
  const hasZone = kind !== 'fetch' && zone !== undefined;
  return {
    kind: 'answer',
    numbers: [disk, freeBytes],
    bytes: hasZone ? new TextEncoder().encode(zone) : bytes,
  };
}

function requestOf(frame: BlobFrame | undefined): BlobRequest | undefined {
  if (frame === undefined) return undefined;
  const { kind, bytes } = frame;
  const [life = 0, number = 0, size = 0, block = 0] = frame.numbers;
  if (kind === 'probe') return { kind };
  if (kind === 'fetch') return { kind, blob: { life, number, size }, block };
  return kind === 'store' && bytes !== undefined ? { kind, blob: { life, number, size }, bytes } : undefined;
}
