/** One message of each kind between an observer and its parent. */
import { epoch, logIndex, memberId, simpleMembership } from '../../src/index.ts';
import type { FeedMessage, FeedMessageOf, Word } from '../../src/observer/messages.ts';

const id = memberId('00000000000000a1');
const index = logIndex(300);
const at = { index, epoch: epoch(2) };
const seeker = { generation: 1, zone: 'east', lastIndex: index };
const word: Word = {
  path: [id],
  epoch: at.epoch,
  leader: id,
  commitIndex: index,
  ageMs: 200,
  timeoutMs: 1000,
  zone: 'west',
  isReluctant: true,
};

export const MESSAGES: { readonly [Kind in FeedMessage['kind']]: FeedMessageOf<Kind> } = {
  seek: { kind: 'seek', ...seeker, address: '' },
  follow: {
    kind: 'follow',
    ...seeker,
    appliedIndex: index,
    hasGap: true,
    life: 7,
    timeoutMs: 1000,
    address: 'a',
  },
  leave: { kind: 'leave' },
  read: { kind: 'read', life: 7, request: 3 },
  offer: { kind: 'offer', word, hasRoom: true, referrals: [{ id, address: 'a' }] },
  word: { kind: 'word', word },
  refusal: { kind: 'refusal', isOutdated: true },
  entries: { kind: 'entries', entries: [{ ...at, kind: 'command', payload: Uint8Array.of(1, 2) }] },
  snapshot: {
    kind: 'snapshot',
    meta: { ...at, membership: simpleMembership({ voters: [id], learners: [] }) },
  },
  readable: { kind: 'readable', life: 7, request: 3, index },
};
