/** Names and addresses as bytes. Unlike keys, they may have any characters. */
import type { ByteReader, ByteWriter } from '@synod/consensus';

/** Writes each UTF-16 unit as a varint, which is good enough for short texts. */
export function writeText(writer: ByteWriter, text: string): void {
  writer.varint(text.length);
  for (let i = 0; i < text.length; i++) writer.varint(text.charCodeAt(i));
}

/** V8 keeps a node of 32 bytes for each piece that is appended to a text. So the pieces are long. */
const PIECE_UNITS = 1_024;

export function readText(reader: ByteReader): string {
  let text = '';
  for (let left = reader.varint(); left > 0; left -= PIECE_UNITS) {
    const units = new Array<number>(Math.min(left, PIECE_UNITS));
    for (let at = 0; at < units.length; at++) units[at] = reader.varint();
    text += String.fromCharCode(...units);
  }
  return text;
}

export function writeTexts(writer: ByteWriter, texts: readonly string[]): void {
  writer.varint(texts.length);
  for (const text of texts) writeText(writer, text);
}

export function readTexts(reader: ByteReader): string[] {
  const texts: string[] = [];
  for (let count = reader.varint(); count > 0; count--) texts.push(readText(reader));
  return texts;
}
