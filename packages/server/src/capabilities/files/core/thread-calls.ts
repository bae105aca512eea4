/** Calls between the member's thread and the file store's. */
import type { MessagePort } from 'node:worker_threads';
import { FileRefusal } from '@synod/coordination/files/model/file-refusal.ts';
import { CallChannel } from '../../../engine/threads/call-channel.ts';

export class ThreadCalls<Calls> extends CallChannel<Calls> {
  private readonly moving: ArrayBuffer[];

  constructor(port: MessagePort, served: object) {
    const moving: ArrayBuffer[] = [];
    super({
      served,
      errorClasses: [FileRefusal],
      post: (letters) => port.postMessage(letters, moving.splice(0)),
    });
    this.moving = moving;
    port.on('message', (letters) => this.receive(letters));
  }

  /** For an argument or result that is sent now: moves its `bytes` instead of copying them. They must own their buffer. */
  move<Value extends object>(value: Value): Value {
    if ('bytes' in value && value.bytes instanceof Uint8Array)
      this.moving.push(value.bytes.buffer as ArrayBuffer);
    return value;
  }
}

/** Gives the memory of bytes that own their buffer back now. The collector would let many blobs pile up first. */
export function freeBytesNow({ buffer }: Uint8Array): void {
  (buffer as ArrayBuffer).transfer(0);
}
