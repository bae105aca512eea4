/** The If header, with which a client submits lock tokens and conditions (RFC 4918 section 10.4). */
import { unquoted } from '../exchange/preconditions.ts';
import { DavError } from './dav-error.ts';
import type { DavResource } from './dav-resource.ts';
import { IF_LISTS_MAX } from './limits.ts';

/** Holds if all of its conditions hold. The header holds if one of its lists does. */
export interface IfList {
  /** Undefined: the URL of the request. */
  readonly url: string | undefined;
  readonly conditions: readonly IfCondition[];
}

export interface IfCondition {
  readonly kind: 'token' | 'etag';
  readonly value: string;
  readonly isNegated: boolean;
}

const LIST = /\s*(?:<([^>]+)>\s*)?\(((?:<[^>]*>|\[[^\]]*\]|[^<[)])+)\)/gy;
const CONDITION = /\s*(not\s*)?(?:<([^>]+)>|\[([^\]]+)\])/giy;

export function parseIfHeader(header: string): IfList[] {
  let url: string | undefined;
  const lists = matchWhole(header, LIST).map(([, tag, inner = '']) => {
    url = tag ?? url;
    const conditions = matchWhole(inner, CONDITION).map(
      ([, not, token, etag = '']): IfCondition => ({
        kind: token === undefined ? 'etag' : 'token',
        value: token ?? unquoted(etag),
        isNegated: not !== undefined,
      }),
    );
    return { url, conditions };
  });
  if (lists.length > IF_LISTS_MAX)
    throw new DavError(400, `The If header has more than ${IF_LISTS_MAX} lists.`);
  return lists;
}

export function listHolds({ conditions }: IfList, { file, locks }: DavResource): boolean {
  return conditions.every(({ kind, value, isNegated }) => {
    const matches = kind === 'etag' ? file?.etag === value : locks.some(({ token }) => token === value);
    return matches !== isNegated;
  });
}

export function tokensIn(lists: readonly IfList[]): string[] {
  return lists
    .flatMap(({ conditions }) => conditions)
    .filter(({ kind }) => kind === 'token')
    .map(({ value }) => value);
}

function matchWhole(text: string, pattern: RegExp): RegExpExecArray[] {
  const matches = [...text.matchAll(pattern)];
  const last = matches.at(-1);
  if (last === undefined || last.index + last[0].length !== text.trimEnd().length)
    throw new DavError(400, 'The If header must have lists such as (<TOKEN> ["ETAG"]).');
  return matches;
}
