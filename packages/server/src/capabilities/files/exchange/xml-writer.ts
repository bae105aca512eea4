/** Writes XML from plain values. Every value is escaped unless it is `Markup`. */

export const XML_DECLARATION = '<?xml version="1.0" encoding="UTF-8"?>\n';
/** Without a charset, which the declaration has: the CRT client of AWS compares the whole header. */
export const XML_HEADERS = { 'content-type': 'application/xml' } as const;

/** Text that is XML already. */
export class Markup {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

export type XmlContent = string | number | boolean | Markup | XmlFields;

/** Elements by their start tag, which may have attributes. A list repeats the element, and undefined leaves it out. */
export interface XmlFields {
  readonly [tag: string]: XmlContent | readonly XmlContent[] | undefined;
}

export function toXml(content: XmlContent): string {
  if (typeof content !== 'object') return escapeXml(String(content));
  if (content instanceof Markup) return content.text;
  let text = '';
  for (const tag in content) {
    const value = content[tag];
    if (Array.isArray(value)) for (const item of value) text += elementOf(tag, item);
    else if (value !== undefined) text += elementOf(tag, value as XmlContent);
  }
  return text;
}

const ENTITIES: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;' };

/** Control characters become references, as in the answers of AWS. XML 1.0 allows only three of them even so. */
export function escapeXml(text: string): string {
  return text.replace(
    /[&<>"]|[^ -\ufffd]/g,
    (sign) => ENTITIES[sign] ?? `&#x${sign.charCodeAt(0).toString(16)};`,
  );
}

/** Replaces the characters that XML 1.0 cannot hold. */
export function legalInXml(text: string): string {
  return text.replace(/[^\t\n\r -\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/gu, '\ufffd');
}

function elementOf(tag: string, content: XmlContent): string {
  const space = tag.indexOf(' ');
  return `<${tag}>${toXml(content)}</${space < 0 ? tag : tag.slice(0, space)}>`;
}
