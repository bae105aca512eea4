/** When observer 9 looks for another parent, and when it moves. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Timeouts } from '../../src/core/timeouts.ts';
import type { Word } from '../../src/observer/messages.ts';
import { ParentTie } from '../../src/observer/parent-tie.ts';
import { idOf } from '../harness/member-names.ts';
import {
  MEMBERS,
  numberOf,
  offerOf,
  TICK_MS,
  TIMEOUT_MS,
  TIMEOUT_TICKS,
  TIMING,
  wordOf,
} from './made-messages.ts';

const FAR = { zone: 'west' };
const RELUCTANT = { isReluctant: true };
const LEADERLESS = { leader: undefined };

class Seeker {
  readonly asked: number[] = [];
  readonly left: (number | undefined)[] = [];
  readonly tie = new ParentTie({
    id: idOf(9),
    zone: 'east',
    tickMs: TICK_MS,
    timeouts: new Timeouts(TIMING),
    members: () => MEMBERS,
    random: () => 0.99,
    ask: (id) => this.asked.push(numberOf(id)),
    moved: (former) => this.left.push(former && numberOf(former)),
  });
  /** What the parent says before each tick. Undefined: it is silent. */
  word: Word | undefined;

  constructor(word?: Word) {
    this.word = word;
    if (word !== undefined) this.tie.moveTo({ peer: { id: word.path.at(-1)!, address: '' }, word, flaws: 0 });
    this.left.length = 0;
  }

  get parent(): number | undefined {
    return this.tie.parent && numberOf(this.tie.parent.id);
  }

  tick(count = 1): void {
    for (let tick = 0; tick < count; tick++) {
      if (this.word !== undefined) this.tie.heard(this.word);
      this.tie.tick();
    }
  }

  /** In election timeouts, rounded. Infinity: it does not happen. */
  timeUntil(happened: () => boolean): number {
    for (let ticks = 1; ticks < 300 * TIMEOUT_TICKS; ticks++) {
      this.tick();
      if (happened()) return Math.round(ticks / TIMEOUT_TICKS);
    }
    return Number.POSITIVE_INFINITY;
  }

  timeToSearch(): number {
    return this.timeUntil(() => this.tie.search !== undefined);
  }

  timeToEnd(): number {
    return this.timeUntil(() => this.tie.search === undefined);
  }

  /** Every member refers to the sender of this offer, and has no room. */
  answerAll(word?: Word): void {
    const sender = word?.path.at(-1);
    const referrals = sender === undefined ? [] : [numberOf(sender)];
    while (this.tie.search !== undefined) {
      const name = this.asked.at(-1)!;
      const offer = idOf(name) === sender ? offerOf(word!) : offerOf(wordOf([name]), referrals, false);
      this.tie.search.answered(idOf(name), offer);
      this.tie.endSearchIfOver();
    }
  }
}

test('the worse its parent, the sooner an observer searches', () => {
  const words = [undefined, wordOf([1], RELUCTANT), wordOf([2], FAR), wordOf([2])];
  assert.deepEqual(
    words.map((word) => new Seeker(word).timeToSearch()),
    [0, 1, 20, Number.POSITIVE_INFINITY],
  );
});

test('without a leader, each level searches later than the one above', () => {
  const paths = [[2], [2, 11], [2, 11, 12]];
  assert.deepEqual(
    paths.map((path) => new Seeker(wordOf(path, LEADERLESS)).timeToSearch()),
    [2, 5, 8],
  );
});

test('a parent is silent after an election timeout without word, or from a broken link until its next word', () => {
  const seeker = new Seeker(wordOf([2]));
  seeker.tie.linkBroke();
  assert.ok(seeker.tie.isSilent);
  seeker.tick();
  assert.ok(!seeker.tie.isSilent);
  seeker.word = undefined;
  assert.equal(seeker.timeToSearch(), 1);
});

test('O5 the leader is known until its confirmation is three timeouts old, also without a parent', () => {
  const seeker = new Seeker(wordOf([2], { ageMs: TIMEOUT_MS }));
  seeker.word = undefined;
  seeker.tie.moveTo(undefined);
  assert.equal(
    seeker.timeUntil(() => seeker.tie.leader === undefined),
    2,
  );
});

test('O4 an observer leaves a parent that is below it', () => {
  const seeker = new Seeker(wordOf([2, 11]));
  seeker.tie.heard(wordOf([2, 9, 11]));
  assert.deepEqual([seeker.parent, seeker.left, seeker.tie.peers], [undefined, [11], []]);
});

test('a search asks the silent parent after the others, and does not leave it if it answers', () => {
  const seeker = new Seeker(wordOf([2]));
  seeker.word = undefined;
  seeker.timeToSearch();
  assert.deepEqual(
    seeker.tie.peers.map(({ id }) => numberOf(id)),
    [2, 3],
  );
  seeker.answerAll(wordOf([2]));
  assert.deepEqual([seeker.asked, seeker.left, seeker.tie.isSilent], [[3, 2], [], false]);
});

function parentAfter(own: Word, offered: Word): number | undefined {
  const seeker = new Seeker(own);
  seeker.timeToSearch();
  seeker.answerAll(offered);
  return seeker.parent;
}

test('an observer moves only to a better parent', () => {
  assert.equal(parentAfter(wordOf([2], FAR), wordOf([3, 11])), 11);
  assert.equal(parentAfter(wordOf([2], FAR), wordOf([3], FAR)), 2);
});

test('a zone is not worth a move from the first level to the last', () => {
  assert.equal(parentAfter(wordOf([2], FAR), wordOf([3, 11, 12])), 2);
  assert.equal(parentAfter(wordOf([2, 13], FAR), wordOf([3, 11, 12])), 12);
});

test('O4 a child of the leader does not move below its sibling, but a child of another member does', () => {
  assert.equal(parentAfter(wordOf([1], RELUCTANT), wordOf([1, 11])), 1);
  assert.equal(parentAfter(wordOf([2], FAR), wordOf([2, 11])), 11);
});

test('the pause after a search in vain doubles, up to a limit that is lower for a worse parent', () => {
  const pauses = (word: Word | undefined, count: number): number[] => {
    const seeker = new Seeker(word);
    seeker.timeToSearch();
    return Array.from({ length: count }, () => {
      seeker.answerAll();
      return seeker.timeToSearch();
    });
  };
  assert.deepEqual(pauses(undefined, 3), [1, 1, 1]);
  assert.deepEqual(pauses(wordOf([2], LEADERLESS), 6), [1, 2, 4, 8, 16, 16]);
  assert.deepEqual(pauses(wordOf([2], FAR), 6), [1, 2, 4, 8, 16, 32]);
});

test('each search that nobody answers leaves the next one more time, up to a limit', () => {
  const seeker = new Seeker();
  const times = Array.from({ length: 6 }, () => {
    seeker.timeToSearch();
    // The three members are asked one after the other.
    seeker.tick(TIMEOUT_TICKS / 2);
    return seeker.timeToEnd();
  });
  assert.deepEqual(times, [2, 4, 8, 16, 30, 30]);
});

test('an observer without a leader settles for a flawed parent sooner than one that has a leader', () => {
  const timeToSettle = (word: Word): number => {
    const seeker = new Seeker(word);
    seeker.timeToSearch();
    const first = seeker.asked[0]!;
    seeker.tie.search!.answered(idOf(first), offerOf(wordOf([first], FAR)));
    return seeker.timeToEnd();
  };
  assert.deepEqual([wordOf([2], LEADERLESS), wordOf([2], RELUCTANT)].map(timeToSettle), [1, 2]);
});

test('a search ends if the parent loses its flaws, begins anew if it falls silent, and otherwise goes on', () => {
  const searchAfter = (word: Word | undefined): string => {
    const seeker = new Seeker(wordOf([2], FAR));
    seeker.timeToSearch();
    const { search } = seeker.tie;
    seeker.word = word;
    seeker.tie.linkBroke();
    seeker.tick();
    return seeker.tie.search === search ? 'same' : seeker.tie.search ? 'new' : 'none';
  };
  assert.deepEqual([wordOf([2]), undefined, wordOf([2], RELUCTANT)].map(searchAfter), [
    'none',
    'new',
    'same',
  ]);
});
