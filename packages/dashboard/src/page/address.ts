/** What the page shows is in its address, after the #, so that every view has a link and no server logs a key. */
import { type ByteString, escaped } from '../text/byte-text.ts';
import { useWindowValue } from './window-value.ts';

const readHash = (): string => location.hash;

export function useAddress(): { readonly view: string; readonly query: URLSearchParams } {
  const [, view, query] = /^#?\/?([^?]*)(.*)$/.exec(useWindowValue('hashchange', readHash))!;
  return { view: view!, query: new URLSearchParams(query) };
}

export function linkTo(view: string, fields: Readonly<Record<string, string>> = {}): string {
  const query = String(new URLSearchParams(Object.entries(fields).filter(([, value]) => value !== '')));
  return query === '' ? `#/${view}` : `#/${view}?${query.replaceAll('%2F', '/')}`;
}

export function linkToKey(key: ByteString): string {
  return linkTo('keys', { path: escaped(key) });
}
