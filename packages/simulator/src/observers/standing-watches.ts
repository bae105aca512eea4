/** One checked watch of all keys at every observer. After a restart it resumes where it was. */
import { ALL_AFTER, type CoordinationMember, key } from '@synod/coordination';
import { CheckedWatch } from '../checkers/watches.ts';
import type { World } from '../run/world.ts';

const ALL_CHANGES = {
  id: undefined,
  span: { from: key('\0'), to: ALL_AFTER },
  puts: true,
  deletes: true,
  previous: false,
};

export class StandingWatches {
  eventCount = 0;
  private readonly world: World;
  /** By place. */
  private readonly watches = new Map<
    number,
    { readonly life: CoordinationMember; readonly watch: CheckedWatch }
  >();

  constructor(world: World) {
    this.world = world;
  }

  /** Opens those that a restart or a compaction has ended. */
  renew(): void {
    for (const { place, life } of this.world.observers) {
      const last = this.watches.get(place);
      if (life === undefined || life === last?.life) continue;
      const spec = { ...ALL_CHANGES, startRevision: last?.watch.nextRevision ?? 0 };
      const watch = new CheckedWatch(
        `the watch at m${place}`,
        spec,
        life.machine.revision,
        this.world.reference.keyspace,
      );
      this.watches.set(place, { life, watch });
      const stream = life.service.openWatchStream({
        events: (_id, _revision, events) => {
          watch.events(events);
          this.eventCount += events.length;
        },
        compacted: (_id, revision) => {
          watch.compacted(revision);
          this.watches.delete(place);
        },
        progress: (_id, revision) => watch.progress(revision),
      });
      if (stream.create(spec).kind !== 'created') this.watches.delete(place);
    }
  }

  /** @returns a change that one of them lacks */
  missing(): string | undefined {
    this.renew();
    const { revision } = this.world.reference.keyspace;
    return [...this.watches.values()].map(({ watch }) => watch.missing(revision)).find(Boolean);
  }
}
