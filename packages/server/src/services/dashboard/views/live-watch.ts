/** Sends the changes below a prefix as lines of JSON, no faster than a person can follow. */
import type { ServerResponse } from 'node:http';
import type { WatchEvents } from '@synod/coordination';
import type { WatchSink } from '@synod/coordination/service/service-api.ts';
import { type ShownChange, WATCH_CHANGES_MAX, type WatchLine } from '@synod/dashboard/api/calls.ts';
import { sleep } from '@synod/runtime/time/waiting.ts';
import { WATCH_LINE_INTERVAL_MS, WATCH_SILENCE_MS_MAX } from '../../../host/page-calls/limits.ts';
import type { PageCall } from '../../../host/page-calls/page-call.ts';
import { refusalFor } from '../../../host/page-calls/page-refusal.ts';
import { shownChange, spanOfPrefix } from '../../../host/page-calls/shown-values.ts';

/** Ends when the visitor loses the right to read, or the member its leader. The page then asks again and learns why. */
export async function watchLive(
  { service, visitor, fields }: PageCall,
  response: ServerResponse,
): Promise<void> {
  const span = spanOfPrefix(fields.bytes('prefix'));
  const startRevision = fields.count('fromRevision') || service.revision + 1;
  const latest = new LatestChanges(startRevision);
  const stream = service.openWatchStream(latest);
  try {
    const creation = stream.create(
      { id: undefined, span, startRevision, puts: true, deletes: true, previous: false },
      visitor.caller,
    );
    if (creation.kind === 'forbidden') throw refusalFor(creation.reason.code);
    response.writeHead(200, { 'content-type': 'application/x-ndjson', 'x-accel-buffering': 'no' });
    let sentMs = Number.NEGATIVE_INFINITY;
    while (!response.destroyed && service.hasLeader && visitor.mayReadAll(span)) {
      const isDue = latest.hasNews || performance.now() - sentMs > WATCH_SILENCE_MS_MAX;
      if (isDue && !response.writableNeedDrain) {
        const line = latest.take();
        response.write(`${JSON.stringify(line)}\n`);
        if (line.nextRevision === 0) break;
        sentMs = performance.now();
        stream.requestProgressOfAll();
      }
      await sleep(WATCH_LINE_INTERVAL_MS);
    }
    response.end();
  } finally {
    stream.close();
  }
}

class LatestChanges implements WatchSink {
  private changes: ShownChange[] = [];
  /** Changes since the last line, including those that were dropped. */
  private count = 0;
  private nextRevision: number;

  constructor(startRevision: number) {
    this.nextRevision = startRevision;
  }

  get hasNews(): boolean {
    return this.count > 0 || this.nextRevision === 0;
  }

  events(_id: number, _revision: number, events: WatchEvents): void {
    for (const event of events.slice(Math.max(events.length - WATCH_CHANGES_MAX, 0), events.length)) {
      if (this.changes.push(shownChange(event)) > WATCH_CHANGES_MAX) this.changes.shift();
      this.nextRevision = event.record.modRevision + 1;
    }
    this.count += events.length;
  }

  compacted(): void {
    this.nextRevision = 0;
  }

  progress(_id: number | undefined, revision: number): void {
    if (this.nextRevision !== 0) this.nextRevision = revision + 1;
  }

  take(): WatchLine {
    const { changes, count, nextRevision } = this;
    this.changes = [];
    this.count = 0;
    return { changes, skipped: count - changes.length, nextRevision };
  }
}
