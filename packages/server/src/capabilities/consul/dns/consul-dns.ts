/** Serves the catalogue's names over DNS, on addresses of its own. */
import { type Caller, catalogueModule, MEMBER_CALLER } from '@synod/coordination';
import { DnsListener, type DnsRequest } from '@synod/network/dns/dns-listener.ts';
import { DNS_TYPES, type DnsAnswer, type DnsQuestion } from '@synod/network/dns/dns-message.ts';
import type { Protocol, ProtocolHost, ProtocolPlugin } from '../../../host/protocol.ts';
import { ANONYMOUS, userOfToken } from '../acl/token-users.ts';
import { AddressOwners } from './address-owners.ts';
import { type CatalogueAnswer, CatalogueNames, type DnsSettings } from './dns-answers.ts';
import { domainOf } from './dns-name.ts';
import { type Recursor, Recursors } from './recursors.ts';

export interface DnsConfig {
  /** Undefined: the member does not answer DNS. */
  readonly dns?: DnsSettings & {
    readonly listenAddresses: readonly { readonly host: string; readonly port: number }[];
    /** Servers for all other names. */
    readonly recursors: readonly Recursor[];
  };
}

export const consulDns: ProtocolPlugin<DnsConfig> = { create: (host, config) => new ConsulDns(host, config) };

class ConsulDns implements Protocol {
  private readonly host: ProtocolHost;
  private readonly config: DnsConfig['dns'];
  private readonly serving = Promise.withResolvers<void>();
  private listeners: readonly DnsListener[] = [];
  private readonly recursors: Recursors | undefined;
  private readonly owners = new AddressOwners();
  private questionCount = 0;

  constructor(host: ProtocolHost, { dns }: DnsConfig) {
    this.host = host;
    this.config = dns;
    if (dns !== undefined && dns.recursors.length > 0) this.recursors = new Recursors(dns.recursors);
    if (dns !== undefined)
      host.metrics.counter('consul_dns_questions', 'Questions over DNS.', () => this.questionCount);
  }

  get urls(): readonly string[] {
    return (
      this.config?.listenAddresses.map(
        ({ host, port }) => `dns://${host.includes(':') ? `[${host}]` : host}:${port}`,
      ) ?? []
    );
  }

  get ports(): Readonly<Record<string, readonly number[]>> {
    return { consulDns: this.listeners.map(({ port }) => port) };
  }

  async listen(): Promise<void> {
    const { connections, log } = this.host;
    for (const address of this.config?.listenAddresses ?? [])
      this.listeners = [
        ...this.listeners,
        await DnsListener.open({
          address,
          connections,
          handler: (question, answer, request) =>
            void this.serving.promise.then(() => this.answer(question, request)).then(answer),
          onTrouble: (error) => log.warn('a DNS socket failed', { error: error.message }),
        }),
      ];
  }

  serve(): void {
    this.serving.resolve();
  }

  async shutDown(): Promise<void> {}

  stop(): void {
    for (const listener of this.listeners) listener.close();
  }

  private async answer(question: DnsQuestion, request: DnsRequest): Promise<DnsAnswer | Uint8Array> {
    this.questionCount++;
    const hasRecursion = this.recursors !== undefined;
    const recursors = request.recursionDesired ? this.recursors : undefined;
    const { outside, ...found } = await this.lookUp(question, request);
    if (outside === undefined || recursors === undefined) return { ...found, hasRecursion };
    if (outside === question.name)
      return (await recursors.forward(request)) ?? { failure: 'serverFailure', hasRecursion };
    // The resolvers of most programs do not follow a CNAME themselves.
    const addresses = await recursors.addressesOf(outside, question.type === DNS_TYPES.AAAA ? 'AAAA' : 'A');
    return { ...found, answers: [...(found.answers ?? []), ...addresses], hasRecursion };
  }

  /** A question carries no token, so it has the rights of the anonymous one. */
  private get caller(): Caller {
    const { authEnabled, authRevision } = this.host.service;
    return authEnabled ? { kind: 'user', name: userOfToken(ANONYMOUS), authRevision } : MEMBER_CALLER;
  }

  private lookUp(question: DnsQuestion, request: DnsRequest): Promise<CatalogueAnswer> {
    const settings = this.config!;
    const domain = domainOf(question.name, settings) ?? settings.domain;
    const parts = { settings, domain, owners: this.owners, nowSeconds: Math.floor(Date.now() / 1000) };
    return new Promise((resolve) =>
      this.host.service.ask(
        catalogueModule,
        false,
        (catalogue) =>
          new CatalogueNames(catalogue, { ...parts, caller: this.caller }).answer(question, request),
        { complete: (found) => resolve('kind' in found ? { failure: 'serverFailure' } : found) },
      ),
    );
  }
}
