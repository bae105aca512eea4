/** An element of a document that a client has sent. */
import { escapeXml } from './xml-writer.ts';

export interface XmlName {
  readonly namespace: string;
  readonly name: string;
}

export class XmlElement implements XmlName {
  readonly namespace: string;
  readonly name: string;
  /** By their names with prefix. Has the declarations of those prefixes, and no others. */
  readonly attributes = new Map<string, string>();
  readonly content: (XmlElement | string)[] = [];

  constructor({ namespace, name }: XmlName) {
    this.namespace = namespace;
    this.name = name;
  }

  get elements(): XmlElement[] {
    return this.content.filter((item) => typeof item !== 'string');
  }

  get text(): string {
    return this.content.filter((item) => typeof item === 'string').join('');
  }

  /** The children of this name in the element's own namespace. */
  all(name: string): XmlElement[] {
    return this.elements.filter((child) => child.name === name && child.namespace === this.namespace);
  }

  child(name: string): XmlElement | undefined {
    return this.all(name)[0];
  }

  textOf(name: string): string | undefined {
    return this.child(name)?.text;
  }

  /** XML that means the same in any document. */
  serialize(outerNamespace?: string): string {
    const attributes = [...this.attributes];
    if (this.namespace !== outerNamespace) attributes.unshift(['xmlns', this.namespace]);
    const start = this.name + attributes.map(([name, value]) => ` ${name}="${escapeXml(value)}"`).join('');
    const inner = this.content.map((item) =>
      typeof item === 'string' ? escapeXml(item) : item.serialize(this.namespace),
    );
    return inner.length === 0 ? `<${start}/>` : `<${start}>${inner.join('')}</${this.name}>`;
  }
}
