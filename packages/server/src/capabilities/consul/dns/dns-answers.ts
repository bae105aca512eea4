/** Answers DNS questions from the catalogue: only healthy instances, in random order. Knows no socket. */
import { isIP, isIPv4, isIPv6 } from 'node:net';
import type { DnsRequest } from '@synod/network/dns/dns-listener.ts';
import {
  DNS_TYPES,
  type DnsAnswer,
  type DnsData,
  type DnsQuestion,
  type DnsRecord,
  UDP_BYTES_MIN,
} from '@synod/network/dns/dns-message.ts';
import { type DnsPlace, domainOf, hexOfAddress, isDnsName, reversedAddress, topicOf } from './dns-name.ts';
import type { HealthyInstance, NamedNode, NameSource } from './name-source.ts';

export interface DnsSettings extends DnsPlace {
  readonly nodeTtlSeconds: number;
  /** By name, or by a beginning with `*`. The longest one counts. */
  readonly serviceTtls: readonly { readonly name: string; readonly ttlSeconds: number }[];
  /** How long clients may remember that a name or record is absent. */
  readonly negativeTtlSeconds: number;
  /** Leaves out instances with a warning, too. */
  readonly onlyPassing: boolean;
  /** Marks answers over UDP that lack instances. */
  readonly marksTruncated: boolean;
  /** Instances for clients that take only 512 bytes. 0: as many as fit. */
  readonly udpAnswersMax: number;
  /** Addresses of a service in any answer. 0: no limit. */
  readonly addressesMax: number;
}

interface CatalogueNamesParts {
  /** Of the answer. */
  readonly bytesMax: number;
  readonly settings: DnsSettings;
  /** That of the question, which the names in the answer get too. */
  readonly domain: string;
  readonly nowSeconds: number;
}

export interface CatalogueAnswer extends DnsAnswer {
  /** Other servers know more about this name: that of the question, or the target of the last CNAME. */
  readonly outside?: string;
}

/** CNAME records in a row. Services may point to each other in a circle. */
const ALIASES_MAX = 4;
const TEXT_BYTES_MAX = 255;
const AXFR = 252;

interface Instance {
  readonly service: HealthyInstance;
  readonly node: NamedNode;
}

/** An A record whose name refers to the question. */
const RECORD_BYTES_MIN = 16;

type Kind = 'A' | 'AAAA' | 'SRV' | 'TXT' | 'CNAME' | 'ANY' | 'other';

export function answerFrom(
  source: NameSource,
  settings: DnsSettings,
  question: DnsQuestion,
  request: DnsRequest,
): CatalogueAnswer {
  const domain = domainOf(question.name, settings) ?? settings.domain;
  const nowSeconds = Math.floor(Date.now() / 1000);
  return new CatalogueNames(source, { settings, domain, nowSeconds, bytesMax: request.bytesMax }).answer(
    question,
    request,
  );
}

/** Answers one question. */
class CatalogueNames {
  private readonly source: NameSource;
  private readonly settings: DnsSettings;
  private readonly parts: CatalogueNamesParts;

  constructor(source: NameSource, parts: CatalogueNamesParts) {
    this.source = source;
    this.settings = parts.settings;
    this.parts = parts;
  }

  answer({ name, type }: DnsQuestion, { over, bytesMax }: DnsRequest): CatalogueAnswer {
    if (type === AXFR) return { failure: 'notImplemented' };
    const { udpAnswersMax, marksTruncated } = this.settings;
    return {
      ...this.withAliasesFollowed(this.ofName(name, type), type),
      ...(bytesMax <= UDP_BYTES_MIN && udpAnswersMax > 0 ? { answersMax: udpAnswersMax } : {}),
      marksShortened: marksTruncated && over === 'udp',
    };
  }

  private withAliasesFollowed(found: CatalogueAnswer, type: number): CatalogueAnswer {
    const { answers = [] } = found;
    const last = answers.at(-1);
    if (last?.type !== 'CNAME' || type === DNS_TYPES.CNAME) return found;
    if (answers.length > ALIASES_MAX) return { failure: 'serverFailure' };
    const { answers: more = [], outside } = this.ofName(last.target.toLowerCase(), type);
    const longer = { answers: [...answers, ...more], mayBeShortened: true };
    if (outside !== undefined) return { ...longer, outside };
    return more.length === 0 ? longer : this.withAliasesFollowed(longer, type);
  }

  private ofName(name: string, type: number): CatalogueAnswer {
    const topic = topicOf(name, this.settings);
    if (topic === 'outside')
      return name.endsWith('.arpa') ? this.pointer(name, type) : { failure: 'refused', outside: name };
    if (topic === undefined) return this.noSuchName();
    const kind = kindOf(type);
    switch (topic.kind) {
      case 'domain':
        return this.ofDomain(type);
      case 'branch':
        return this.noData();
      case 'address':
        return this.ofAddress(name, topic.address, kind);
      case 'node':
        return this.ofNode(name, topic.node, kind);
      case 'service':
        return { ...this.ofService(name, topic, kind), mayBeShortened: true };
    }
  }

  private get soa(): DnsRecord {
    const { domain, nowSeconds } = this.parts;
    const { negativeTtlSeconds } = this.settings;
    return {
      type: 'SOA',
      name: domain,
      ttlSeconds: negativeTtlSeconds,
      primary: `ns.${domain}`,
      mailbox: `hostmaster.${domain}`,
      serial: nowSeconds,
      refreshSeconds: 3_600,
      retrySeconds: 600,
      expireSeconds: 86_400,
      negativeTtlSeconds,
    };
  }

  private noSuchName(): DnsAnswer {
    return { failure: 'noSuchName', authorities: [this.soa] };
  }

  /** The name exists, but has no record of this type. */
  private noData(): DnsAnswer {
    return { authorities: [this.soa] };
  }

  private ofDomain(type: number): DnsAnswer {
    const { domain } = this.parts;
    const { nodeTtlSeconds } = this.settings;
    const servers = this.instances('consul', '', 'SRV')
      .filter(({ node }) => isDnsName(this.nodeName(node)))
      .slice(0, 3);
    const targets = servers.map(({ node }) => this.nodeName(node));
    const names = targets.map(
      (target): DnsRecord => ({ type: 'NS', name: domain, ttlSeconds: nodeTtlSeconds, target }),
    );
    const additionals = servers.flatMap(({ node }) =>
      this.addresses(this.nodeName(node), node.address, 'ANY'),
    );
    if (type === DNS_TYPES.SOA) return { answers: [this.soa], authorities: names, additionals };
    return type === DNS_TYPES.NS ? { answers: names, additionals } : this.noData();
  }

  private ofAddress(name: string, address: string, kind: Kind): DnsAnswer {
    const answers = this.addresses(name, address, kind);
    return answers.length > 0 ? { answers } : { additionals: this.addresses(name, address, 'ANY') };
  }

  private ofNode(name: string, wanted: string, kind: Kind): DnsAnswer {
    const node = this.source.node(wanted);
    if (node === undefined) return this.noSuchName();
    const texts = this.texts(name, node);
    if (kind === 'TXT') return { answers: texts };
    const answers = this.addresses(name, node.address, kind);
    return kind === 'ANY'
      ? { answers: [...answers, ...texts] }
      : { answers, additionals: answers.length > 0 ? texts : [] };
  }

  private ofService(
    name: string,
    { service, tag }: { readonly service: string; readonly tag: string },
    kind: Kind,
  ): DnsAnswer {
    const instances = this.instances(service, tag, kind);
    // `_TAG.service` is on the way to `_SERVICE._TAG.service`.
    if (instances.length === 0)
      return tag === '' && service.startsWith('_') ? this.noData() : this.noSuchName();
    const ttlSeconds = this.ttlOf(service);
    if (kind === 'SRV') return this.locations(name, instances, ttlSeconds);
    const places = [...new Set(instances.map(({ service: one, node }) => one.address || node.address))];
    const hasAddress = places.some((place) => isIP(place) !== 0);
    const answers = places
      .filter((place) => !hasAddress || isIP(place) !== 0)
      .flatMap((place) => this.addresses(name, place, kind))
      .map((record): DnsRecord => ({ ...record, ttlSeconds }));
    // A name may have only one CNAME, and nothing beside it.
    const most = hasAddress ? this.settings.addressesMax || answers.length : 1;
    return answers.length > 0 ? { answers: answers.slice(0, most) } : this.noData();
  }

  private locations(name: string, instances: readonly Instance[], ttlSeconds: number): DnsAnswer {
    const answers = new Map<string, DnsRecord>();
    const additionals = new Map<string, DnsRecord>();
    for (const { service, node } of instances) {
      const target = this.targetOf(service, node);
      if (!isDnsName(target)) continue;
      const { port, weight } = service;
      answers.set(`${target} ${port}`, { type: 'SRV', name, ttlSeconds, priority: 1, weight, port, target });
      const [record] = this.addresses(target, service.address || node.address, 'ANY');
      if (record !== undefined && record.type !== 'CNAME') additionals.set(target, { ...record, ttlSeconds });
    }
    if (answers.size === 0) return this.noData();
    return { answers: [...answers.values()], additionals: [...additionals.values()] };
  }

  private targetOf({ address }: HealthyInstance, node: NamedNode): string {
    const place = address || node.address;
    if (isIP(place) === 0) return place.replace(/\.$/, '');
    const nodeName = this.nodeName(node);
    return address === '' && isDnsName(nodeName) ? nodeName : this.fullName(`${hexOfAddress(place)}.addr`);
  }

  private nodeName({ name }: NamedNode): string {
    return this.fullName(`${name}.node`);
  }

  private fullName(beginning: string): string {
    return `${beginning}.${this.settings.datacenter}.${this.parts.domain}`;
  }

  /** Instances without a critical check, in random order. Of a large service, more than the answer has room for. */
  private instances(name: string, tag: string, kind: Kind): readonly Instance[] {
    const found: Instance[] = [];
    const hasTag = ({ tags }: Pick<HealthyInstance, 'tags'>) =>
      tag === '' || tags.some((one) => one.toLowerCase() === tag);
    const places = new Set<string>();
    for (const service of this.source.instances(name, hasTag)) {
      const node = this.source.node(service.node);
      if (node === undefined || (service.hasWarning && this.settings.onlyPassing)) continue;
      found.push({ service, node });
      const place = service.address || node.address;
      if (kind === 'SRV' || (isIP(place) !== 0 && this.addresses(name, place, kind).length > 0))
        places.add(place);
      if (places.size * RECORD_BYTES_MIN > this.parts.bytesMax) break;
    }
    return found;
  }

  private ttlOf(service: string): number {
    const fitting = this.settings.serviceTtls.filter(({ name }) =>
      name.endsWith('*') ? service.startsWith(name.slice(0, -1)) : service === name,
    );
    const exact = fitting.find(({ name }) => !name.endsWith('*'));
    return (exact ?? fitting.sort((a, b) => b.name.length - a.name.length)[0])?.ttlSeconds ?? 0;
  }

  /** The record of an address if its family is asked for, or the name that stands for it. */
  private addresses(name: string, address: string, kind: Kind): readonly DnsRecord[] {
    const ttlSeconds = this.settings.nodeTtlSeconds;
    const one = (data: DnsData): readonly DnsRecord[] => [{ ...data, name, ttlSeconds }];
    if (isIPv4(address)) return kind === 'A' || kind === 'ANY' ? one({ type: 'A', address }) : [];
    if (isIPv6(address)) return kind === 'AAAA' || kind === 'ANY' ? one({ type: 'AAAA', address }) : [];
    const takesNames = kind === 'A' || kind === 'AAAA' || kind === 'CNAME' || kind === 'ANY';
    return takesNames && isDnsName(address.replace(/\.$/, ''))
      ? one({ type: 'CNAME', target: address.replace(/\.$/, '') })
      : [];
  }

  private texts(name: string, { meta }: NamedNode): readonly DnsRecord[] {
    return (meta ?? []).map(({ name: key, value }): DnsRecord => {
      // RFC 1464 marks what belongs to the key.
      const text = key.toLowerCase().startsWith('rfc1035-')
        ? value
        : `${key.replace(/[`=]/g, '`$&')}=${value}`;
      return { type: 'TXT', name, ttlSeconds: this.settings.nodeTtlSeconds, texts: piecesOf(text) };
    });
  }

  private pointer(name: string, type: number): CatalogueAnswer {
    const address = reversedAddress(name);
    const owners = address === undefined ? [] : this.source.ownersOf(address);
    const target = owners.map((owner) => this.fullName(`${owner.name}.${owner.kind}`)).find(isDnsName);
    if (target === undefined) return { ...this.noSuchName(), outside: name };
    if (type !== DNS_TYPES.PTR && type !== DNS_TYPES.ANY) return this.noData();
    return { answers: [{ type: 'PTR', name, ttlSeconds: this.settings.nodeTtlSeconds, target }] };
  }
}

/** Cuts between characters. */
function piecesOf(text: string): readonly string[] {
  const pieces: string[] = [];
  const room = new Uint8Array(TEXT_BYTES_MAX);
  let rest = text;
  do {
    const { read } = new TextEncoder().encodeInto(rest, room);
    pieces.push(rest.slice(0, read));
    rest = rest.slice(read);
  } while (rest !== '');
  return pieces;
}

function kindOf(type: number): Kind {
  const name = Object.entries(DNS_TYPES).find(([, number]) => number === type)?.[0];
  return name === 'A' ||
    name === 'AAAA' ||
    name === 'SRV' ||
    name === 'TXT' ||
    name === 'CNAME' ||
    name === 'ANY'
    ? name
    : 'other';
}
