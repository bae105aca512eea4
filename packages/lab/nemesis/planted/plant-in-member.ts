/** `node --import=plant-in-member.ts?NAME` builds one bug of member-bugs.ts into a real member. */
import { isMainThread } from 'node:worker_threads';
import { MEMBER_BUGS } from './member-bugs.ts';

if (isMainThread) await MEMBER_BUGS[new URL(import.meta.url).search.slice(1)]!.plant();
