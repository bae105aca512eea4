/**
 * One request as its handler sees it: parameters, body, caller, and the member's service with promises instead of callbacks. Service
 * failures are thrown as the errors that Consul's clients expect.
 */

import type { IncomingHttpHeaders } from 'node:http';
import type {
  Caller,
  Failure,
  ModuleState,
  Rights,
  StateCommand,
  StateModule,
  StateResult,
} from '@synod/coordination';
import { keyspaceModule } from '@synod/coordination/keyspace/keyspace-module.ts';
import type {
  Completion,
  CoordinationService,
  ServiceFailure,
} from '@synod/coordination/service/service-api.ts';
import type { ChangeWaiters } from '@synod/coordination/state/change-waiters.ts';
import type { Work } from '../../../base/admission/work.ts';
import { isServiceFailure, read, submit } from '../../../host/service-calls.ts';
import { asFiltered, type ConsulAnswer, type IndexedAnswer } from './answer.ts';
import { type BlockingSource, readWhenAbove } from './blocking-read.ts';
import { serviceError } from './consul-error.ts';
import type { ConsulMember } from './consul-member.ts';
import { bodyAsJson, JsonFields } from './json.ts';
import { Permits } from './permits.ts';
import type { QueryOptions } from './query-options.ts';

/** What a read finds in a module's state. */
export interface StateReading {
  /** With the index of what was read, which may be that of an absent thing. */
  readonly answer: IndexedAnswer;
  /** What a blocking read waits for: the first change of one of these topics wakes it. */
  readonly topics: readonly string[];
}

/** The node of the `synod agent` that has sent a request or passed it on. */
export interface CallingAgent {
  readonly name: string;
  readonly id: string;
}

export interface ConsulCallParts {
  readonly member: ConsulMember;
  readonly work: Work;
  readonly path: string;
  readonly parameters: Readonly<Record<string, string>>;
  readonly query: URLSearchParams;
  readonly headers: IncomingHttpHeaders;
  readonly options: QueryOptions;
  readonly body: Uint8Array;
  readonly bodyStream: AsyncIterable<Uint8Array>;
  readonly caller: Caller | undefined;
  readonly remoteAddress: string;
  readonly agent: CallingAgent | undefined;
  /** Aborted when the client has gone or the member stops. */
  readonly ended: Pick<AbortController, 'signal'>;
}

export class ConsulCall {
  /** What all requests share: the service, the datacenter, this member's node. */
  readonly member: ConsulMember;
  readonly work: Work;
  readonly path: string;
  /** The parts of the path that the route names, decoded. */
  readonly parameters: Readonly<Record<string, string>>;
  /** `has` for parameters without a value, `getAll` for repeated ones. */
  readonly query: URLSearchParams;
  readonly headers: IncomingHttpHeaders;
  readonly options: QueryOptions;
  readonly body: Uint8Array;
  /** Instead of `body`, if the route streams it. */
  readonly bodyStream: AsyncIterable<Uint8Array>;
  /** Pass it with every command and read. Undefined: nobody, who has no rights while authentication is enabled. */
  readonly caller: Caller | undefined;
  readonly remoteAddress: string;
  readonly agent: CallingAgent | undefined;
  readonly ended: Pick<AbortController, 'signal'>;

  constructor(parts: ConsulCallParts) {
    this.member = parts.member;
    this.work = parts.work;
    this.path = parts.path;
    this.parameters = parts.parameters;
    this.query = parts.query;
    this.headers = parts.headers;
    this.options = parts.options;
    this.body = parts.body;
    this.bodyStream = parts.bodyStream;
    this.caller = parts.caller;
    this.remoteAddress = parts.remoteAddress;
    this.agent = parts.agent;
    this.ended = parts.ended;
  }

  get service(): CoordinationService {
    return this.member.service;
  }

  /** Parses the body. @throws ConsulError if it is no JSON */
  json(): unknown {
    return bodyAsJson(this.body);
  }

  /** The object in the body; without a body an empty one. */
  fields(): JsonFields {
    return new JsonFields(this.body.length === 0 ? {} : this.json());
  }

  /** Submits a command of a module on behalf of the caller. A failure of the module is returned, one of the service thrown. */
  async submit<Command extends StateCommand, Result extends StateResult>(
    module: StateModule<Command, Result, ModuleState<Command, Result>>,
    command: Command,
  ): Promise<Result | Failure> {
    return served(await submit(this.service, module, command, this.caller));
  }

  /** Reads a module's state once. Rejects with what `look` throws. */
  async read<
    Command extends StateCommand,
    Result extends StateResult,
    State extends ModuleState<Command, Result> & { readonly rights: Rights },
    Answer,
  >(
    module: StateModule<Command, Result, State>,
    look: (state: State, permits: Permits) => Answer,
    linearizable = this.options.mode !== 'stale',
  ): Promise<Answer> {
    const { service, caller } = this;
    await this.awaitTurn(linearizable);
    return readModule(service, module, false, (state) =>
      look(state, new Permits(state.rights, caller, service.authEnabled)),
    );
  }

  /** Call it before a read of this member's own state. A quorum round or a change wakes many reads at once. */
  async awaitTurn(linearizable: boolean): Promise<void> {
    if (linearizable) await readModule(this.service, keyspaceModule, true, () => true);
    await this.work.turn();
  }

  /**
   * Answers a read of a module's state. With `?index=` it waits until the index is above that one, or the time is over. `read` is
   * called again after each change of its topics.
   */
  readState<
    Command extends StateCommand,
    Result extends StateResult,
    State extends ModuleState<Command, Result> & { readonly waiters: ChangeWaiters; readonly rights: Rights },
  >(
    module: StateModule<Command, Result, State>,
    read: (state: State, permits: Permits) => StateReading,
  ): Promise<ConsulAnswer> {
    return this.block({
      read: (linearizable, waiting) =>
        this.read(
          module,
          (state, permits) => {
            const { answer, topics } = read(state, permits);
            // In the same turn as the read, so that no change is missed.
            const mustWait = waiting !== undefined && answer.index <= waiting.above;
            return {
              answer: permits.hasHidden ? asFiltered(answer) : answer,
              stop: mustWait ? state.waiters.wait(topics, waiting.wake) : undefined,
            };
          },
          linearizable,
        ),
    });
  }

  /** Answers a read of any source, as `readState`. */
  block(source: BlockingSource): Promise<ConsulAnswer> {
    return readWhenAbove(source, this);
  }
}

/** As the host's `read`. Rejects if the service failed. */
export async function readModule<
  Command extends StateCommand,
  Result extends StateResult,
  State extends ModuleState<Command, Result>,
  Answer,
>(
  service: CoordinationService,
  module: StateModule<Command, Result, State>,
  isLinearizable: boolean,
  look: (state: State) => Answer,
): Promise<Answer> {
  return served(await read(service, module, isLinearizable, look));
}

/** Calls another method of the service. Rejects if the service failed. */
export async function promised<Result>(
  call: (completion: Completion<Result | ServiceFailure>) => void,
): Promise<Result> {
  return served(await new Promise<Result | ServiceFailure>((complete) => call({ complete })));
}

export function served<Result>(result: Result | ServiceFailure): Result {
  if (isServiceFailure(result)) throw serviceError(result.code, result.detail);
  return result;
}
