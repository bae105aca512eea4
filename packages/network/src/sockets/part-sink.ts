/** The rest of an answer whose head is sent. */
import type { ServerResponse } from 'node:http';

export interface PartSink {
  /** The sink may keep the bytes. False: write no more before `whenDrained` calls back. */
  write(part: Uint8Array): boolean;
  /** Calls back at most once. */
  whenDrained(job: () => void): void;
  /** Changes when the client reads, also before `whenDrained` calls back. */
  readonly progress?: () => number;
  end(): void;
  /** Breaks the answer off, so that the client knows that it is incomplete. */
  abort(): void;
}

export interface PartSender {
  send(parts: Iterable<Uint8Array>, sink: PartSink): void;
}

export function sinkOf(response: ServerResponse): PartSink {
  return {
    write: (part) => response.write(part),
    whenDrained: (job) => void response.once('drain', job),
    end: () => void response.end(),
    abort: () => void response.destroy(),
  };
}
