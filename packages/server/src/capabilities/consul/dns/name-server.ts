/** Answers DNS on some addresses from a source of names, and passes other names on. Members and agents use it. */
import { DnsListener, type DnsListenerOptions, type DnsRequest } from '@synod/network/dns/dns-listener.ts';
import { DNS_TYPES, type DnsAnswer, type DnsQuestion } from '@synod/network/dns/dns-message.ts';
import type { Listener } from '../../../host/listeners.ts';
import type { DnsConfig } from './consul-dns.ts';
import type { CatalogueAnswer } from './dns-answers.ts';
import { Recursors } from './recursors.ts';

export async function openNameServer(
  settings: Pick<DnsConfig, 'listenAddresses' | 'recursors'>,
  options: Pick<DnsListenerOptions, 'connections' | 'onTrouble'>,
  lookUp: (question: DnsQuestion, request: DnsRequest) => CatalogueAnswer | Promise<CatalogueAnswer>,
): Promise<Listener> {
  const hasRecursion = settings.recursors.length > 0;
  const recursors = hasRecursion ? new Recursors(settings.recursors) : undefined;
  async function answer(question: DnsQuestion, request: DnsRequest): Promise<DnsAnswer | Uint8Array> {
    const { outside, ...found } = await lookUp(question, request);
    if (outside === undefined || recursors === undefined || !request.recursionDesired)
      return { ...found, hasRecursion };
    if (outside === question.name)
      return (await recursors.forward(request)) ?? { failure: 'serverFailure', hasRecursion };
    // The resolvers of most programs do not follow a CNAME themselves.
    const addresses = await recursors.addressesOf(outside, question.type === DNS_TYPES.AAAA ? 'AAAA' : 'A');
    return { ...found, answers: [...(found.answers ?? []), ...addresses], hasRecursion };
  }
  const open: DnsListener[] = [];
  const close = (): void => {
    for (const listener of open) listener.close();
  };
  try {
    for (const address of settings.listenAddresses)
      open.push(
        await DnsListener.open({
          ...options,
          address,
          handler: (question, send, request) => void answer(question, request).then(send),
        }),
      );
  } catch (error) {
    close();
    throw error;
  }
  return { ports: open.map(({ port }) => port), close };
}
