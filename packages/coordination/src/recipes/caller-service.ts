/**
 * The service as one caller uses it, for requests that take several commands and reads, such as a lock. The caller is named once,
 * and every step is checked against the rights that the caller has at that moment.
 */
import type {
  KeyTransactionResult,
  PageQuery,
  PageResult,
  RangeQuery,
  RangeResult,
  TransactionCommand,
} from '../keyspace/keyspace-commands.ts';
import type { Command, CommandResult, Failure } from '../machine/commands.ts';
import type {
  Completion,
  CoordinationService,
  GuardedCreation,
  PacedCompletion,
  ServiceFailure,
  WatchRefused,
  WatchStream,
} from '../service/service-api.ts';
import type { Caller } from '../state/caller.ts';
import type { WatchSink, WatchSpec } from '../watches/watch.ts';

/** The requested result, or the reason for its absence. */
export type Outcome<Wanted> = Wanted | Failure | ServiceFailure;

export interface CallerPorts {
  /** Runs a job as soon as the current call stack has ended. */
  readonly defer: (job: () => void) => void;
  /** Eight random bytes. */
  readonly randomBytes: () => Uint8Array;
}

export class CallerService {
  readonly defer: CallerPorts['defer'];
  readonly randomBytes: CallerPorts['randomBytes'];
  private readonly service: CoordinationService;
  private readonly caller: () => Caller | undefined;

  /** @param caller is called at every step, because a token may expire between steps */
  constructor(service: CoordinationService, caller: () => Caller | undefined, ports: CallerPorts) {
    this.service = service;
    this.caller = caller;
    this.defer = ports.defer;
    this.randomBytes = ports.randomBytes;
  }

  submit(command: Command, completion: Completion<CommandResult | ServiceFailure>): void {
    this.service.submit(command, completion, this.caller());
  }

  range(query: RangeQuery, linearizable: boolean, completion: Completion<Outcome<RangeResult>>): void {
    this.service.range(query, linearizable, completion, this.caller());
  }

  page(query: PageQuery, linearizable: boolean, completion: PacedCompletion<Outcome<PageResult>>): void {
    this.service.page(query, linearizable, completion, this.caller());
  }

  openWatchStream(sink: WatchSink): WatchStream {
    return this.service.openWatchStream(sink);
  }

  /** Creates a watch on a stream from `openWatchStream`. */
  watch(stream: WatchStream, spec: WatchSpec): GuardedCreation | WatchRefused {
    return stream.create(spec, this.caller());
  }

  /**
   * Submits a transaction. Calls `done` after the current call stack has ended: results arrive in the middle of an apply, when
   * the next step must not be submitted yet.
   */
  transact(command: TransactionCommand, done: (result: Outcome<KeyTransactionResult>) => void): void {
    this.submit(command, {
      complete: (result) => {
        if (result.kind === 'transaction' || result.kind === 'failure' || result.kind === 'serviceFailure')
          this.defer(() => done(result));
        else throw new Error(`a transaction returned a ${result.kind}`);
      },
    });
  }

  /** Reads a range linearizably. Calls `done` like `transact`. */
  read(query: RangeQuery, done: (result: Outcome<RangeResult>) => void): void {
    this.range(query, true, { complete: (result) => this.defer(() => done(result)) });
  }
}
