/** The tags of a queue. Those that begin with `synod:` choose its groups and its rule for receipts. */
import { QUEUE_GROUPS_MAX } from '@synod/coordination/queues/limits.ts';
import { TAG_LIMITS } from './limits.ts';
import { wholeIn } from './parameters.ts';
import { invalidValue } from './sqs-error.ts';

type Tags = Readonly<Record<string, string>>;

const GROUP = 'synod:group';
const PARTS = 'synod:parts';
const FENCED = 'synod:fenced';

/** @throws SqsError */
export function checkTags(tags: Tags): void {
  const { count, keyLength, valueLength } = TAG_LIMITS;
  const pairs = Object.entries(tags);
  if (pairs.length > count) throw invalidValue('Tags', pairs.length, `A queue has at most ${count} tags`);
  for (const [key, value] of pairs) {
    if (key === '' || key.length > keyLength || value.length > valueLength)
      throw invalidValue(
        'Tags',
        key,
        `A key has 1 to ${keyLength} characters, and a value at most ${valueLength}`,
      );
    if (key.startsWith('synod:') && ![GROUP, PARTS, FENCED].includes(key))
      throw invalidValue('Tags', key, `Synod's tags are ${GROUP}, ${PARTS} and ${FENCED}`);
    if (key === FENCED && value !== 'true' && value !== 'false')
      throw invalidValue(key, value, 'Must be true or false');
  }
}

export function isFenced(tags: Tags): boolean {
  return tags[FENCED] === 'true';
}

export function besideKeys(tags: Tags): Tags {
  return { ...tags, [GROUP]: '0' };
}

export function isBesideKeys(tags: Tags): boolean {
  return tags[GROUP] !== undefined && Number(tags[GROUP]) === 0;
}

/** The name of a tag that differs although it is fixed when a queue is created. */
export function changedPlacement(present: Tags, next: Tags): string | undefined {
  return [GROUP, PARTS].find((key) => present[key] !== next[key]);
}

/** The groups that the tags ask for. Undefined: any one. @throws SqsError */
export function groupsAskedFor(tags: Tags, isFifo: boolean): number[] | undefined {
  const group = numberIn(tags, GROUP, 0);
  const parts = numberIn(tags, PARTS, 1) ?? 1;
  if (parts === 1) return group === undefined ? undefined : [group];
  if (isFifo || group !== undefined)
    throw invalidValue(PARTS, parts, `Only a standard queue without ${GROUP} has several parts`);
  return Array.from({ length: parts }, (_, at) => at + 1);
}

function numberIn(tags: Tags, key: string, min: number): number | undefined {
  const number = wholeIn(tags[key], { min, max: QUEUE_GROUPS_MAX });
  if (number === undefined && key in tags)
    throw invalidValue(key, tags[key], `Must be between ${min} and ${QUEUE_GROUPS_MAX}`);
  return number;
}
