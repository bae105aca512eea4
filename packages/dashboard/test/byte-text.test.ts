/** Showing and editing never changes a byte. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { bytesOfEdited, editable, escaped, unescaped } from '../src/text/byte-text.ts';

const utf8 = (text: string): string => Buffer.from(text).toString('latin1');

test('any bytes survive a text field and a text area', () => {
  const tricky = fc.constantFrom(
    ...['\\', ' ', '/', 'x', '41', '\r', '\n', '\r\n', '\ufeff', 'é', '😀'].map(utf8),
  );
  const unit = fc.oneof(
    { arbitrary: tricky, weight: 5 },
    fc.nat(255).map((byte) => String.fromCharCode(byte)),
  );
  const survives = fc.property(fc.string({ unit }), (bytes) => {
    assert.equal(unescaped(escaped(bytes).replace(/[\r\n]/g, '')), bytes);
    const { form, text } = editable(bytes);
    assert.equal(bytesOfEdited({ form, text: text.replace(/\r\n?/g, '\n') }), bytes);
  });
  fc.assert(survives, { seed: 1, numRuns: 3_000 });
});

test('a space shows at either end of a name or a folder, and stays a space in a value', () => {
  assert.equal(escaped(' a b / c '), '\\x20a b\\x20/\\x20c\\x20');
  assert.equal(editable(' a \xff ').text, ' a \\xff ');
});

test('text stays readable, and what is invisible shows', () => {
  assert.equal(escaped(utf8('größe/日本 C:\\tmp')), 'größe/日本 C:\\tmp');
  assert.equal(escaped(`${utf8('a\u00a0\u202e\n')}\xff`), 'a\\xc2\\xa0\\xe2\\x80\\xae\\x0a\\xff');
  assert.deepEqual(editable('a\r\nb'), { form: 'crlf', text: 'a\nb' });
});
