/** Reads the XML of requests, within limits and without document types. */

import { type QualifiedTag, SAXParser } from 'sax';
import { atOnce } from '../../../base/admission/long-answers.ts';
import type { DoorExchange } from './door-exchange.ts';
import { DoorRefusal } from './door-refusal.ts';
import { XML_BYTES_MAX, XML_DEPTH_MAX, XML_ELEMENTS_MAX } from './limits.ts';
import { XmlElement } from './xml-element.ts';

/** XML 1.0 has no references to control characters, but S3 writes keys with them. */
const CONTROL_REFERENCES = Object.fromEntries(
  Array.from({ length: 0x20 }, (_, code) => code).flatMap((code) =>
    [`#${code}`, `#x${code.toString(16)}`, `#x0${code.toString(16)}`].map((name) => [
      name,
      String.fromCharCode(code),
    ]),
  ),
);
/** The length of an unfinished tag is checked between pieces, and other requests run there. */
const PIECE_CHARACTERS = 16 * 1024;
/** Bounds the attributes and namespaces of one element. */
const TAG_CHARACTERS_MAX = 8 * 1024;

/** Undefined if the body is empty. */
export async function receiveXml(
  exchange: DoorExchange,
  body: AsyncIterable<Uint8Array>,
  bytesMax = XML_BYTES_MAX,
): Promise<XmlElement | undefined> {
  const text = await receiveText(exchange, body, bytesMax);
  return text === undefined ? undefined : await exchange.work.steps(parseInSteps(text));
}

/** A document in UTF-8, or in UTF-16 with a byte order mark. Undefined if the body is empty. */
export async function receiveText(
  exchange: DoorExchange,
  body: AsyncIterable<Uint8Array>,
  bytesMax: number,
): Promise<string | undefined> {
  await exchange.reserveBody(bytesMax);
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of body) {
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > bytesMax)
      throw new DoorRefusal('xmlTooLarge', `The document has more than ${bytesMax} bytes.`);
  }
  return bytes === 0 ? undefined : decode(Buffer.concat(chunks));
}

export function parseXml(text: string): XmlElement {
  return atOnce(parseInSteps(text));
}

function* parseInSteps(text: string): Generator<void, XmlElement, void> {
  const document = new XmlElement({ namespace: '', name: '' });
  const open = [document];
  const innermost = (): XmlElement => open.at(-1) ?? document;
  let count = 0;
  let isInTag = false;
  const parser = new SAXParser(true, { xmlns: true, strictEntities: true });
  Object.assign(parser.ENTITIES, CONTROL_REFERENCES);
  parser.onerror = (error) => refuseXml(error.message.replace(/\n.*/s, ''));
  parser.ondoctype = () => refuseXml('it has a document type');
  parser.ontext = (piece) => innermost().content.push(piece);
  parser.oncdata = parser.ontext;
  parser.onclosetag = () => open.pop();
  parser.onopentagstart = () => {
    isInTag = true;
  };
  parser.onopentag = (tag) => {
    isInTag = false;
    if (++count > XML_ELEMENTS_MAX || open.length > XML_DEPTH_MAX)
      refuseXml('it has too many elements or levels');
    const element = elementOf(tag);
    innermost().content.push(element);
    open.push(element);
  };
  for (let at = 0; at < text.length; at += PIECE_CHARACTERS) {
    if (at > 0) yield;
    parser.write(text.slice(at, at + PIECE_CHARACTERS));
    if (isInTag && parser.position - parser.startTagPosition > TAG_CHARACTERS_MAX)
      refuseXml('a tag is too long');
  }
  parser.close();
  const [root, second] = document.elements;
  if (root === undefined || second !== undefined) refuseXml('it must have one root element');
  return root;
}

export function refuseXml(reason: string): never {
  throw new DoorRefusal('malformedXml', `The XML of the request is not valid: ${reason}.`);
}

function elementOf(tag: QualifiedTag): XmlElement {
  const attributes = Object.values(tag.attributes);
  for (const { name, uri } of [tag, ...attributes])
    if (!/^([^:]+:)?[\p{L}_][^:]*$/u.test(name) || typeof uri !== 'string') refuseXml(`${name} is no name`);
  if (tag.prefix === 'xml' || tag.prefix === 'xmlns') refuseXml(`the prefix of ${tag.name} is reserved`);
  const element = new XmlElement({ namespace: tag.uri, name: tag.local });
  for (const { name, prefix, local, uri, value } of attributes) {
    if (prefix === 'xmlns') {
      if (local !== '' && value === '') refuseXml(`${name} is empty`);
      continue;
    }
    element.attributes.set(name, value);
    if (prefix !== '' && prefix !== 'xml') element.attributes.set(`xmlns:${prefix}`, uri);
  }
  return element;
}

function decode(bytes: Buffer): string {
  const encoding = { fffe: 'utf-16le', feff: 'utf-16be' }[bytes.toString('hex', 0, 2)] ?? 'utf-8';
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    throw new DoorRefusal('malformedXml', `The document of the request is not in ${encoding}.`);
  }
}
