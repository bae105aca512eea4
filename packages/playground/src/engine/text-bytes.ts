/** Converts between the text that users type and the bytes that members store. */
import { latin1Decode, latin1Encode } from '@synod/consensus';
import { type Key, key } from '@synod/coordination';

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export const bytesOf = (text: string): Uint8Array => encoder.encode(text);
export const textOf = (bytes: Uint8Array): string => decoder.decode(bytes);
export const keyOf = (text: string): Key => key(latin1Decode(bytesOf(text)));

export function describePair(pair: { readonly key: Key; readonly value: Uint8Array }): string {
  return `${textOf(latin1Encode(pair.key))}=${textOf(pair.value)}`;
}
