/** Serves the catalogue's names over DNS, on addresses of its own. */

import { type Caller, catalogueModule, MEMBER_CALLER } from '@synod/coordination';
import { DnsListener, type DnsRequest } from '@synod/network/dns/dns-listener.ts';
import { DNS_TYPES, type DnsAnswer, type DnsQuestion } from '@synod/network/dns/dns-message.ts';
import type { Host } from '../../../host/host.ts';
import { isServiceFailure, read } from '../../../host/service-calls.ts';
import { ANONYMOUS, userOfToken } from '../acl/token-users.ts';
import { AddressOwners } from './address-owners.ts';
import { type CatalogueAnswer, CatalogueNames, type DnsSettings } from './dns-answers.ts';
import { domainOf } from './dns-name.ts';
import { type Recursor, Recursors } from './recursors.ts';

export interface DnsConfig extends DnsSettings {
  readonly listenAddresses: readonly { readonly host: string; readonly port: number }[];
  /** Servers for all other names. */
  readonly recursors: readonly Recursor[];
}

export class ConsulDns {
  private readonly host: Host;
  private readonly settings: DnsConfig;
  private readonly recursors: Recursors | undefined;
  private readonly owners = new AddressOwners();
  private questionCount = 0;

  constructor(host: Host, settings: DnsConfig) {
    this.host = host;
    this.settings = settings;
    if (settings.recursors.length > 0) this.recursors = new Recursors(settings.recursors);
    host.metrics.counter('consul_dns_questions', 'Questions over DNS.', () => this.questionCount);
  }

  async listen(): Promise<void> {
    const { listeners, serving } = this.host;
    const { listenAddresses } = this.settings;
    const urls = listenAddresses.map(
      ({ host, port }) => `dns://${host.includes(':') ? `[${host}]` : host}:${port}`,
    );
    await listeners.add('consulDns', urls, async () => {
      const open: DnsListener[] = [];
      const close = (): void => {
        for (const listener of open) listener.close();
      };
      try {
        for (const address of listenAddresses)
          open.push(
            await DnsListener.open({
              address,
              connections: listeners.connections,
              handler: (question, answer, request) =>
                void serving.then(() => this.answer(question, request)).then(answer),
              onTrouble: listeners.troubles('DNS'),
            }),
          );
      } catch (error) {
        close();
        throw error;
      }
      return { ports: open.map(({ port }) => port), close };
    });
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

  private async lookUp(question: DnsQuestion, request: DnsRequest): Promise<CatalogueAnswer> {
    const { settings } = this;
    const domain = domainOf(question.name, settings) ?? settings.domain;
    const parts = { settings, domain, owners: this.owners, nowSeconds: Math.floor(Date.now() / 1000) };
    const found = await read(this.host.service, catalogueModule, false, (catalogue) =>
      new CatalogueNames(catalogue, { ...parts, caller: this.caller }).answer(question, request),
    );
    return isServiceFailure(found) ? { failure: 'serverFailure' } : found;
  }
}
