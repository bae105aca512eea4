/** The pieces of row keys. Here and in the whole state, a `ByteText` has one character for each byte of its UTF-8. */
import { toUtf8 } from '../../state/utf8.ts';
import { FileRefusal } from '../model/file-refusal.ts';
import { KEY_BYTES_MAX } from '../model/limits.ts';

export type ByteText = string;

/** Sorts after every byte of UTF-8, and after the first byte of every number. */
export const AFTER_ALL = '\xff';
export const NUMBER_BYTES = 7;

export function toByteText(text: string): ByteText {
  if (/\p{Surrogate}/u.test(text)) throw new FileRefusal('badKey');
  return toUtf8(text);
}

export function checkedKey(key: string): ByteText {
  const bytes = toByteText(key);
  if (bytes.length > KEY_BYTES_MAX) throw new FileRefusal('keyTooLong');
  return bytes;
}

/** Safe integers from 0, in an order-preserving form. */
export function numberKey(...numbers: number[]): string {
  let key = '';
  for (const number of numbers) {
    const high = Math.floor(number / 2 ** 32);
    key += String.fromCharCode(high >>> 16, (high >>> 8) & 255, high & 255);
    key += String.fromCharCode(number >>> 24, (number >>> 16) & 255, (number >>> 8) & 255, number & 255);
  }
  return key;
}

/** The number at an offset. A negative one counts from the end. */
export function numberIn(key: string, offset: number): number {
  const start = offset < 0 ? key.length + offset : offset;
  let number = 0;
  for (let at = start; at < start + NUMBER_BYTES; at++) number = number * 256 + key.charCodeAt(at);
  return number;
}

/** A text that other pieces follow. Its bytes are raised by one, so that the zero at its end sorts before all of them. */
export function endedKey(text: ByteText): string {
  return `${shifted(text, 1)}\0`;
}

/** The text of a key that consists of `endedKey` and one number. */
export function endedTextIn(key: string): ByteText {
  return shifted(key.slice(0, -NUMBER_BYTES - 1), -1);
}

function shifted(text: string, by: number): string {
  let result = '';
  for (let at = 0; at < text.length; at++)
    result += String.fromCharCode(Math.min(255, text.charCodeAt(at) + by));
  return result;
}

/** Ids of versions and uploads, as clients see them. */
export function publicId(serial: number): string {
  return serial.toString(16).padStart(16, '0');
}

/** 0, which nothing has, for a text that is no id. */
export function serialOf(id: string): number {
  return /^000[0-9a-f]{13}$/.test(id) ? Number.parseInt(id, 16) : 0;
}
