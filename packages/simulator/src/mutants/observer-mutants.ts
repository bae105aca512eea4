/** Bugs of observers and of their parents. */
import type { LogIndex } from '@synod/consensus';
import type { FedChild } from '@synod/consensus/observer/fed-child.ts';
import type { ParentTie } from '@synod/consensus/observer/parent-tie.ts';
import { type CoordinationMember, FIRST_OBSERVER_LIFE } from '@synod/coordination';
import type { Mutant } from '../members/mutant.ts';

interface FeedInside {
  readonly ports: { read: (done: (failure: string | undefined) => void) => void };
  sendEntries(child: FedChild, upTo: LogIndex): void;
}

interface MemberInside {
  life: number;
  readonly replica: { readonly feed: FeedInside };
  readonly proposals: { readonly options: { incarnation: number } };
  readonly observers: { readonly parts: { mayFeed: () => boolean; readonly observing?: { life: number } } };
}

const inside = (member: CoordinationMember): MemberInside => member as unknown as MemberInside;

export const OBSERVER_MUTANTS: readonly Mutant[] = [
  {
    name: 'feed-runs-ahead',
    of: 'O1',
    what: 'a parent sends entries that are not committed yet',
    life: (life) => {
      const { feed } = inside(life).replica;
      const send = feed.sendEntries.bind(feed);
      feed.sendEntries = (child, upTo) =>
        send(child, Math.min(upTo + 1, life.replica.status().lastIndex) as LogIndex);
    },
  },
  {
    name: 'read-joins-open-question',
    of: 'O2',
    what: 'the read of a child joins a question that its parent has sent already',
    life: (life) => {
      const waiting: Parameters<FeedInside['ports']['read']>[0][] = [];
      inside(life).replica.feed.ports.read = (done) => {
        if (waiting.push(done) > 1) return;
        life.replica.read((failure) => {
          for (const each of waiting.splice(0)) each(failure);
        });
      };
    },
  },
  {
    name: 'word-never-ages',
    of: 'O5',
    what: 'an observer reports the leader that its parent named last, however long ago',
    core: (core) => {
      if ('tie' in core) Object.defineProperty(core.tie as ParentTie, 'ageMs', { value: 0 });
    },
  },
  {
    name: 'life-counted-on-disk',
    of: 'O6',
    what: 'an observer counts its lives on its disk, so it repeats one after it has lost the disk',
    life: (life) => {
      const member = inside(life);
      const { observing } = member.observers.parts;
      if (observing === undefined) return;
      member.life = FIRST_OBSERVER_LIFE + life.replica.status().incarnation;
      observing.life = member.life;
      member.proposals.options.incarnation = member.life;
    },
  },
  {
    name: 'survivor-feeds-at-once',
    of: 'O6',
    what: 'the survivor of a forced new cluster continues the logs of the old observers',
    life: (life) => {
      inside(life).observers.parts.mayFeed = () => true;
    },
  },
];
