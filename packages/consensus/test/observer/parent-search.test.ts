/** One search for a parent: whom it asks, which offer it prefers, and when it ends. The seeker is observer 9. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FLAW, flawsOf, ParentSearch, type ParentSearchParts } from '../../src/observer/parent-search.ts';
import { idOf } from '../harness/member-names.ts';
import { MEMBERS, numberOf, offerOf, range, wordOf } from './made-messages.ts';

const FAR = { zone: 'west' };

function searchWith(parts: Partial<ParentSearchParts> = {}) {
  const questions: number[] = [];
  const search = new ParentSearch({
    self: idOf(9),
    zone: 'east',
    members: MEMBERS,
    leader: idOf(1),
    shunned: undefined,
    settleTicks: 20,
    answerTicks: 40,
    ask: (id) => questions.push(numberOf(id)),
    ...parts,
  });
  return {
    search,
    questions,
    asked: () => [...new Set(questions)],
    best: () => search.best && numberOf(search.best.peer.id),
    offer: (...offer: Parameters<typeof offerOf>) =>
      search.answered(offer[0].path.at(-1)!, offerOf(...offer)),
    isOverAfter(ticks: number): boolean {
      for (let tick = 0; tick < ticks; tick++) search.tick();
      return search.isOver;
    },
  };
}

test('parents rank by a leader, then the depth, then reluctance, then the zone', () => {
  const bestFirst = [
    wordOf([2, 11, 12]),
    wordOf([2], FAR),
    wordOf([2, 11], FAR),
    wordOf([1], { isReluctant: true }),
    wordOf([2, 11, 12, 13]),
    wordOf([2], { leader: undefined }),
  ].map((word) => flawsOf(word, 'east'));
  assert.deepEqual(bestFirst, Object.values(FLAW).slice(0, -1));
  assert.equal(flawsOf(wordOf([2], FAR), ''), FLAW.none);
});

test('an offer without flaws ends the search, and nobody else is asked', () => {
  const { search, offer, asked, best } = searchWith();
  offer(wordOf([2]));
  assert.deepEqual([search.isOver, best(), asked()], [true, 2, [2]]);
});

test('a search asks the members, then those that they refer to, each once, and the leader last', () => {
  const { search, offer, questions } = searchWith();
  offer(wordOf([2]), [11, 9, 3], false);
  offer(wordOf([3]), [11], false);
  search.answered(idOf(11));
  assert.deepEqual([search.isOver, questions], [false, [2, 3, 11, 1]]);
  search.answered(idOf(1));
  assert.deepEqual([search.isOver, search.best], [true, undefined]);
});

test('the leader is asked only if the others are no better than it', () => {
  const askedAfter = (changes: Parameters<typeof wordOf>[1]) => {
    const { offer, asked } = searchWith();
    for (const member of [2, 3]) offer(wordOf([member], changes));
    return asked();
  };
  assert.deepEqual(askedAfter(FAR), [2, 3]);
  assert.deepEqual(askedAfter({ isReluctant: true }), [2, 3, 1]);
});

test('the first of the best offers wins, and the search keeps a link to it', () => {
  const { search, offer, best } = searchWith();
  offer(wordOf([2], { isReluctant: true }));
  offer(wordOf([3], FAR), [11, 12]);
  offer(wordOf([2, 11], FAR));
  assert.deepEqual(
    search.peers.map(({ id }) => numberOf(id)),
    [12, 3],
  );
  assert.equal(best(), 3);
  const equal = searchWith();
  for (const member of [2, 3]) equal.offer(wordOf([member], FAR));
  assert.equal(equal.best(), 2);
});

test('O4 no offer counts that is unasked, or from below the seeker or the shunned parent', () => {
  const { offer, best } = searchWith({ shunned: idOf(3) });
  offer(wordOf([2, 20]));
  offer(wordOf([2]), [11, 12], false);
  offer(wordOf([3], FAR));
  offer(wordOf([2, 9, 11]));
  offer(wordOf([3, 12]));
  assert.equal(best(), 3);
});

test('a silent candidate is asked at each tick, and holds up the next one only briefly', () => {
  const { questions, asked, isOverAfter } = searchWith();
  isOverAfter(2);
  assert.deepEqual(questions, [2, 2, 2]);
  assert.equal(isOverAfter(40), false);
  assert.deepEqual(asked(), [2, 3, 1]);
  assert.equal(isOverAfter(10), true);
});

test('after a while a search settles for a flawed parent, but not for one without a leader', () => {
  const endsWith = (changes: Parameters<typeof wordOf>[1]) => {
    const { offer, isOverAfter } = searchWith();
    offer(wordOf([2], changes));
    return [isOverAfter(15), isOverAfter(10)];
  };
  assert.deepEqual(endsWith(FAR), [false, true]);
  assert.deepEqual(endsWith({ leader: undefined }), [false, false]);
});

test('a search follows only a limited number of referrals', () => {
  const { search, offer, questions } = searchWith();
  offer(wordOf([2]), range(100, 400), false);
  while (!search.isOver) search.answered(idOf(questions.at(-1)!));
  assert.ok(questions.length > 20 && questions.length < 40, `${questions.length} questions`);
});
