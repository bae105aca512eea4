/** Shows keys, values and changes. They are always text. */
import { useMemo, useState } from 'preact/hooks';
import type { ShownAge, ShownChange } from '../api/calls.ts';
import { linkTo, linkToKey } from '../page/address.ts';
import { type ByteString, editable, escaped, escapedValue } from '../text/byte-text.ts';
import { jsonPieces } from '../text/json-text.ts';
import { bytesText, durationText, UNKNOWN } from '../text/quantities.ts';
import { Badge } from './blocks.tsx';

/** A browser needs seconds to lay out a megabyte of text. */
const SHOWN_BYTES_MAX = 16 * 1024;
const CHANGE_TONES = { created: 'good', changed: 'accent', deleted: 'bad' } as const;

export function Value({ bytes }: { readonly bytes: ByteString }) {
  const [showsAll, setShowsAll] = useState(false);
  const isCut = !showsAll && bytes.length > SHOWN_BYTES_MAX;
  const { form, text } = useMemo(() => editable(isCut ? beginningOf(bytes) : bytes), [bytes, isCut]);
  if (bytes === '') return <p class="footnote">The value is empty.</p>;
  return (
    <>
      <TextBlock text={text} />
      {isCut && (
        <p class="footnote">
          <button type="button" class="link" onClick={() => setShowsAll(true)}>
            Show all {bytesText(bytes.length)}
          </button>
        </p>
      )}
      {form === 'escaped' && <p class="footnote">This value is not plain text. \xNN stands for one byte.</p>}
    </>
  );
}

/** JSON is indented, and coloured unless it is long. */
export function TextBlock({ text }: { readonly text: string }) {
  const content = useMemo(() => {
    const pieces = jsonPieces(text);
    if (pieces === undefined) return text;
    if (text.length > SHOWN_BYTES_MAX) return pieces.map((piece) => piece.text).join('');
    return pieces.map((piece) =>
      piece.kind ? <span class={`json-${piece.kind}`}>{piece.text}</span> : piece.text,
    );
  }, [text]);
  return <pre class="value">{content}</pre>;
}

/** Does not end within a character or a line end, which would make text look binary. */
function beginningOf(bytes: ByteString): ByteString {
  return bytes.slice(0, SHOWN_BYTES_MAX).replace(/(\r|[\xc2-\xf4][\x80-\xbf]*)$/, '');
}

export function Preview({ bytes }: { readonly bytes: ByteString }) {
  return <code class="preview">{escapedValue(bytes.replace(/[\t\r\n ]+/g, ' ')) || UNKNOWN}</code>;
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
