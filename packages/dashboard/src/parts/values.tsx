/** Shows keys, values and changes. They are always text. */
import { useMemo } from 'preact/hooks';
import type { ShownAge, ShownChange } from '../api/calls.ts';
import { linkTo, linkToKey } from '../page/address.ts';
import { type ByteString, editable, escaped } from '../text/byte-text.ts';
import { durationText, UNKNOWN } from '../text/quantities.ts';
import { Badge } from './blocks.tsx';

const CHANGE_TONES = { created: 'good', changed: 'accent', deleted: 'bad' } as const;

export function Value({ bytes }: { readonly bytes: ByteString }) {
  const { form, text } = useMemo(() => editable(bytes), [bytes]);
  if (bytes === '') return <p class="footnote">The value is empty.</p>;
  return (
    <>
      <pre class="value">{text}</pre>
      {form === 'escaped' && <p class="footnote">This value is not plain text. \xNN stands for one byte.</p>}
    </>
  );
}

export function Preview({ bytes }: { readonly bytes: ByteString }) {
  return <code class="preview">{escaped(bytes.replace(/[\t\r\n ]+/g, ' ')) || UNKNOWN}</code>;
}

export function KeyLink({ name }: { readonly name: ByteString }) {
  return (
    <a class="key" href={linkToKey(name)}>
      {escaped(name)}
    </a>
  );
}

export function LeaseLink({ id }: { readonly id: string }) {
  return id === '' ? (
    UNKNOWN
  ) : (
    <a href={linkTo('leases', { filter: id })}>
      <code>{id}</code>
    </a>
  );
}

export function ChangeBadge({ kind }: Pick<ShownChange, 'kind'>) {
  return <Badge tone={CHANGE_TONES[kind]}>{kind}</Badge>;
}

export function agoText({ seconds, isAtLeast }: ShownAge): string {
  return `${isAtLeast ? 'over ' : ''}${durationText(seconds)} ago`;
}

export function dateText(unixMs: number): string {
  return unixMs === 0
    ? UNKNOWN
    : new Date(unixMs).toLocaleString(undefined, { dateStyle: 'medium', timeStyle: 'medium' });
}
