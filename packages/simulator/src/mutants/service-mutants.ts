/** Bugs planted in the parts of a member around the replica: reads, leases, watches and the list of members. */
import type {
  CoordinationMember,
  LeaseClock,
  LeaseFacts,
  LeaseId,
  MemberCommand,
  Revision,
  WatchSink,
  WatchStream,
} from '@synod/coordination';
import type { Mutant } from '../members/mutant.ts';

interface MemberInside {
  readonly leaseKeeper: {
    readonly parts: { nowMs: () => number };
    readonly clock: LeaseClock;
    tick: (expiryMs: number) => void;
    announce: (epoch: number) => void;
    whenConfirmed: (answer: (payload: undefined) => void, job: () => void) => void;
  };
  readonly leaderCalls: { askAgain: () => void };
  readonly pump: { wake: () => void };
  readonly membershipKeeper: {
    readonly parts: { submit: (command: MemberCommand, done: () => void) => void };
    tick: () => void;
  };
}

const inside = (member: CoordinationMember): MemberInside => member as unknown as MemberInside;

/** Lets a member's leases count `speed()` milliseconds in each true one, both for their deadlines and for their expiry. */
export function scaleLeaseClock(member: CoordinationMember, speed: () => number): void {
  const { leaseKeeper } = inside(member);
  const { parts } = leaseKeeper;
  const { nowMs } = parts;
  let trueMs = nowMs();
  let scaledMs = trueMs;
  parts.nowMs = () => {
    const elapsedMs = nowMs() - trueMs;
    trueMs += elapsedMs;
    scaledMs += elapsedMs * speed();
    return scaledMs;
  };
  const tick = leaseKeeper.tick.bind(leaseKeeper);
  leaseKeeper.tick = (expiryMs) => tick(parts.nowMs() - (nowMs() - expiryMs));
}

/** Changes each watch stream when it is opened. */
function withStreams(change: (stream: WatchStream, sink: WatchSink, life: CoordinationMember) => void) {
  return (life: CoordinationMember): void => {
    const open = life.hub.openStream.bind(life.hub);
    life.hub.openStream = (sink) => {
      const stream = open(sink);
      change(stream, sink, life);
      return stream;
    };
  };
}

export const SERVICE_MUTANTS: readonly Mutant[] = [
  {
    name: 'stale-read-as-linearizable',
    of: 'R12',
    what: 'a member answers linearizable reads from its own state, without asking the leader',
    life: (life) => {
      const { service } = life;
      const range = service.range.bind(service);
      service.range = (query, _linearizable, completion) => range(query, false, completion);
    },
  },
  {
    name: 'lease-clock-runs-fast',
    of: 'C19',
    what: 'the lease clock runs a third too fast',
    life: (life) => scaleLeaseClock(life, () => 1.33),
  },
  {
    name: 'new-leader-shortens-leases',
    of: 'C19',
    what: 'a new leader shortens every lease',
    life: (life) => {
      const { clock } = inside(life).leaseKeeper;
      const promote = clock.promote.bind(clock);
      const halved = (facts: LeaseFacts): LeaseFacts => ({
        ...facts,
        remainingSeconds: Math.ceil(facts.ttlSeconds / 4),
      });
      clock.promote = (epoch, nowMs, leases) => promote(epoch, nowMs - 1_000, [...leases].map(halved));
    },
  },
  {
    name: 'keep-alive-answered-by-anyone',
    of: 'C19',
    what: 'a follower acknowledges keep-alives without telling the leader',
    life: ({ machine, service }) => {
      service.keepAlive = (id, completion) => {
        const { ttlSeconds } = machine.lease(id) ?? { ttlSeconds: 0 };
        if (ttlSeconds === 0) completion.complete({ kind: 'serviceFailure', code: 'timeout' });
        else completion.complete({ kind: 'leaseRenewed', id, ttlSeconds });
      };
    },
  },
  {
    name: 'renewal-not-logged',
    of: 'C19',
    what: 'a keep-alive is acknowledged while the log still records less remaining time',
    life: (life) => {
      const { clock } = inside(life).leaseKeeper;
      const { leases } = clock as unknown as { leases: Map<LeaseId, { logged: string }> };
      const renew = clock.renew.bind(clock);
      clock.renew = (id, nowMs) => {
        const lease = leases.get(id);
        if (lease !== undefined) lease.logged = 'full';
        return renew(id, nowMs);
      };
    },
  },
  {
    name: 'keep-alive-not-confirmed',
    of: 'C19',
    what: 'a leader acknowledges keep-alives without confirming that it still leads',
    life: (life) => {
      const { leaseKeeper } = inside(life);
      leaseKeeper.whenConfirmed = (answer, job) => (leaseKeeper.clock.isRunning ? job() : answer(undefined));
    },
  },
  {
    name: 'lease-clock-not-announced',
    of: 'C19',
    what: 'a new leader starts its lease clock before its announcement is in the log',
    life: (life) => {
      const { leaseKeeper } = inside(life);
      leaseKeeper.announce = (epoch) =>
        leaseKeeper.clock.promote(epoch, leaseKeeper.parts.nowMs(), life.machine.leases());
    },
  },
  {
    name: 'question-not-asked-again',
    of: 'R21',
    what: 'a member never repeats a request to the leader that was lost',
    life: (life) => {
      inside(life).leaderCalls.askAgain = () => {};
    },
  },
  {
    name: 'slow-watchers-forgotten',
    of: 'C17',
    what: 'watchers that are behind never catch up',
    life: (life) => {
      inside(life).pump.wake = () => {};
    },
  },
  {
    name: 'watch-forgets-restore',
    of: 'C9',
    what: 'watchers miss the changes that came in a snapshot',
    life: (life) => {
      const { hub } = life;
      hub.restored = () => {
        (hub as unknown as { revision: Revision }).revision = life.machine.revision;
      };
    },
  },
  {
    name: 'watch-skips-after-pause',
    of: 'C9',
    what: 'a slow watcher misses a revision when it resumes',
    life: withStreams((stream) => {
      const resume = stream.resume.bind(stream);
      stream.resume = () => {
        for (const watcher of stream.behind) watcher.nextRevision = (watcher.nextRevision + 1) as Revision;
        resume();
      };
    }),
  },
  {
    name: 'watch-told-twice',
    of: 'C8',
    what: 'a slow watcher gets a revision twice when it resumes',
    life: withStreams((stream) => {
      const resume = stream.resume.bind(stream);
      stream.resume = () => {
        for (const watcher of stream.behind)
          watcher.nextRevision = Math.max(1, watcher.nextRevision - 1) as Revision;
        resume();
      };
    }),
  },
  {
    name: 'watch-filter-ignored',
    of: 'C13',
    what: 'a watcher gets deletions that it filtered out',
    life: withStreams((stream) => {
      const create = stream.create.bind(stream);
      stream.create = (spec) => create({ ...spec, deletes: true });
    }),
  },
  {
    name: 'progress-too-early',
    of: 'C12',
    what: 'a stream reports progress while a slow watcher still lacks changes',
    life: withStreams((stream, sink, life) => {
      stream.requestProgressOfAll = () => {
        if (stream.watchers.size > 0) sink.progress(undefined, life.machine.revision);
      };
    }),
  },
  {
    name: 'progress-before-the-start',
    of: 'C16',
    what: 'a watch gets progress to a revision before its start',
    life: withStreams((stream) => {
      const create = stream.create.bind(stream);
      stream.create = (spec) => {
        const creation = create(spec);
        if (creation.kind === 'created')
          (stream.watchers.get(creation.id) as { startRevision: number }).startRevision = 0;
        return creation;
      };
    }),
  },
  {
    name: 'previous-is-the-new-record',
    of: 'C14',
    what: 'the previous record of a change is the new one',
    life: (life) => {
      const { history } = life.machine;
      const recordBefore = history.recordBefore.bind(history);
      history.recordBefore = (key, revision) => recordBefore(key, (revision + 1) as Revision);
    },
  },
  {
    name: 'watch-starts-late',
    of: 'C16',
    what: 'a watch that starts in the past misses its first revision',
    life: withStreams((stream) => {
      const create = stream.create.bind(stream);
      stream.create = (spec) =>
        create(spec.startRevision > 0 ? { ...spec, startRevision: spec.startRevision + 1 } : spec);
    }),
  },
  {
    name: 'removed-member-is-gone-too-early',
    of: 'G4',
    what: 'a removal is reported complete while the member is still in the consensus',
    life: (life) => {
      const { membershipKeeper: keeper } = inside(life);
      const tick = keeper.tick.bind(keeper);
      keeper.tick = () => {
        if (life.replica.status().role === 'leader')
          for (const { id } of life.machine.directory.leaving())
            keeper.parts.submit({ module: 'members', kind: 'retire', id }, () => {});
        tick();
      };
    },
  },
];
