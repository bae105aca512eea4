/** Serves the catalogue's names over DNS, on addresses of its own. */

import { type Caller, catalogueModule, type GuardedName, MEMBER_CALLER } from '@synod/coordination';
import type { DnsRequest } from '@synod/network/dns/dns-listener.ts';
import type { DnsQuestion } from '@synod/network/dns/dns-message.ts';
import type { Host } from '../../../host/host.ts';
import { isServiceFailure, read } from '../../../host/service-calls.ts';
import { ANONYMOUS, userOfToken } from '../acl/token-users.ts';
import { answerFrom, type CatalogueAnswer, type DnsSettings } from './dns-answers.ts';
import { openNameServer } from './name-server.ts';
import { atRandom, healthyInstance, type NameSource } from './name-source.ts';
import type { Recursor } from './recursors.ts';

export interface DnsConfig extends DnsSettings {
  readonly listenAddresses: readonly { readonly host: string; readonly port: number }[];
  /** Servers for all other names. */
  readonly recursors: readonly Recursor[];
}

const QUESTION = { name: 'consul DNS' };

export class ConsulDns {
  private readonly host: Host;
  private readonly settings: DnsConfig;
  private questionCount = 0;

  constructor(host: Host, settings: DnsConfig) {
    this.host = host;
    this.settings = settings;
    host.metrics.counter('consul_dns_questions', 'Questions over DNS.', () => this.questionCount);
  }

  async listen(): Promise<void> {
    const { listeners, serving } = this.host;
    const { listenAddresses } = this.settings;
    const urls = listenAddresses.map(
      ({ host, port }) => `dns://${host.includes(':') ? `[${host}]` : host}:${port}`,
    );
    const options = { connections: listeners.connections, onTrouble: listeners.troubles('DNS') };
    await listeners.add('consulDns', urls, () =>
      openNameServer(this.settings, options, (question, request) =>
        serving.then(() => this.lookUp(question, request)),
      ),
    );
  }

  /** A question carries no token, so it has the rights of the anonymous one. */
  private get caller(): Caller {
    const { authEnabled, authRevision } = this.host.service;
    return authEnabled ? { kind: 'user', name: userOfToken(ANONYMOUS), authRevision } : MEMBER_CALLER;
  }

  private async lookUp(question: DnsQuestion, request: DnsRequest): Promise<CatalogueAnswer> {
    this.questionCount++;
    const work = this.host.admission.begin(QUESTION, request.address);
    try {
      // UDP has no other way to slow a client down. Resolvers ask again.
      if (work.isBehind && !work.mayWait()) return { failure: 'serverFailure' };
      await work.turn();
      return await this.find(question, request);
    } finally {
      work.end();
    }
  }

  private async find(question: DnsQuestion, request: DnsRequest): Promise<CatalogueAnswer> {
    const found = await read(this.host.service, catalogueModule, false, (catalogue) => {
      const { caller } = this;
      const sees = (name: GuardedName): boolean =>
        catalogue.rights.refusalOfNames(caller, [name], 'read') === undefined;
      const source: NameSource = {
        node(wanted) {
          const node = catalogue.node(wanted)?.facts;
          return node && sees({ kind: 'node', name: node.name }) ? node : undefined;
        },
        *instances(name, isWanted) {
          if (!sees({ kind: 'service', name })) return;
          for (const { facts } of atRandom(catalogue.unsortedInstancesOf(name))) {
            const instance = isWanted(facts) && healthyInstance(catalogue, facts, sees);
            if (instance) yield instance;
          }
        },
        ownersOf: (address) => catalogue.ownersOf(address).filter(sees),
      };
      return answerFrom(source, this.settings, question, request);
    });
    return isServiceFailure(found) ? { failure: 'serverFailure' } : found;
  }
}
