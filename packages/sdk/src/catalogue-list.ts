/** Follows the healthy instances of one service in Consul's catalogue. The list is empty at a server that has none, such as etcd. */
import { CallFailure } from '@synod/client/call-failure.ts';
import {
  HEALTHY_WAIT_MS,
  type HealthyAnswer,
  type HealthyQuestion,
  type ListedInstance,
} from '@synod/client/service-records.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { atAbort, type Cancellable } from './cancellation.ts';
import { mayPass, SynodError } from './errors.ts';
import type { Requests } from './requests.ts';

const RETRY_MS = 1_000;
/** A member may be upgraded, or the client may move to a newer one. */
const UNSERVED_RETRY_MS = 60_000;

export class CatalogueList {
  instances: readonly ListedInstance[] = [];
  /** Why the list is not updated, unless it is only that no member answers. */
  failure: SynodError | undefined = undefined;
  onChange = (): void => undefined;
  private readonly requests: Requests;
  private readonly name: string;
  private readonly closing = new AbortController();
  /** Undefined: the server does not know the call. */
  private version: string | undefined = undefined;

  private constructor(requests: Requests, name: string) {
    this.requests = requests;
    this.name = name;
  }

  static async open(requests: Requests, name: string, { signal }: Cancellable): Promise<CatalogueList> {
    const list = new CatalogueList(requests, name);
    // The instances in keys are of use without these.
    await list.ask(signal).catch((error: unknown) => list.failed(error));
    atAbort([signal, requests.closed, list.closing.signal], () => list.close());
    void list.follow();
    return list;
  }

  close(): void {
    this.closing.abort();
  }

  private async follow(): Promise<void> {
    const { signal } = this.closing;
    const { clock } = this.requests;
    while (!signal.aborted)
      try {
        if (this.version === undefined) await clock.pause(UNSERVED_RETRY_MS, signal);
        await this.ask(signal);
        this.failure = undefined;
      } catch (error) {
        if (signal.aborted) return;
        this.failed(error);
        await clock.pause(RETRY_MS, signal);
      }
  }

  private failed(error: unknown): void {
    if (!(error instanceof SynodError) || error.code === 'CLOSED') throw error;
    if (!mayPass(error)) this.failure = error;
    // No list has this version, so the next answer comes at once.
    this.version = 'none';
  }

  private async ask(signal: AbortSignal | undefined): Promise<void> {
    const { version, instances } = await this.answerTo({ name: this.name, known: this.version }, signal);
    this.version = version;
    if (JSON.stringify(instances) === JSON.stringify(this.instances)) return;
    this.instances = instances;
    this.onChange();
  }

  private async answerTo(
    question: HealthyQuestion,
    signal: AbortSignal | undefined,
  ): Promise<Partial<HealthyAnswer> & Pick<HealthyAnswer, 'instances'>> {
    const request = { service: 'services', action: 'healthy', input: question };
    const waitMs = question.known === undefined ? undefined : HEALTHY_WAIT_MS;
    try {
      return await this.requests.callOwn(request, { signal }, waitMs);
    } catch (error) {
      const cause = error instanceof SynodError ? error.cause : undefined;
      if (cause instanceof CallFailure && cause.status.code === STATUS.unimplemented)
        return { instances: [] };
      throw error;
    }
  }
}
