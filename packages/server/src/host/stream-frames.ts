/** Frames on a stream between members: length u32 · bytes. What follows a frame stays in the stream. */
import type { Socket } from 'node:net';

export function frameOf(bytes: Uint8Array): Buffer {
  const length = Buffer.alloc(4);
  length.writeUInt32BE(bytes.length);
  return Buffer.concat([length, bytes]);
}

export async function readFrame(stream: Socket): Promise<Buffer> {
  const length = (await readBytes(stream, 4)).readUInt32BE();
  return length === 0 ? Buffer.alloc(0) : await readBytes(stream, length);
}

/** One listener stays, because Node calls each new one at once while any byte waits. */
export function readBytes(stream: Socket, count: number): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const look = (): void => {
      const bytes = stream.read(count) as Buffer | null;
      if (bytes === null && !stream.destroyed) return;
      stream.off('readable', look).off('close', look);
      if (bytes?.length === count) resolve(bytes);
      else reject(new Error('the member hung up'));
    };
    stream.on('readable', look).on('close', look);
    look();
  });
}
