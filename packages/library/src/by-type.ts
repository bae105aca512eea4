/** One function for each type of command or query, so that `submit` and `ask` know the type of each result. */
import { isAsyncFunction } from 'node:util/types';
import { InvalidError } from '@synod/sdk/errors.ts';
import type { ApplyContext, Awaitable, CommittedCommand } from './machine/state-machines.ts';
import type { AskOptions, SubmitOptions } from './machine-member.ts';

/**
 * Makes a machine's `apply` or `read`. It calls the handler that the field `type` names, and throws InvalidError if there is none.
 * A handler of `read` gets no context.
 * @example
 * const notes: string[] = [];
 * const apply = byType({
 *   add: ({ text }: { text: string }) => notes.push(text), // `submit` resolves with a number
 *   stamp: (_, { time }) => new Date(time), // `submit` resolves with a Date
 * });
 */
export function byType<Handlers extends HandlersByType>(handlers: Handlers): CallByType<Handlers> {
  const table = new Map(Object.entries(handlers));
  const call = (input: Typed, context: ApplyContext): unknown => {
    const handler = table.get(input?.type);
    if (handler === undefined) throw unknownType(input);
    return handler.call(handlers, input as never, context);
  };
  // `replicate()` refuses an asynchronous function in a machine in memory, so an asynchronous handler must show.
  const waiting = async (input: Typed, context: ApplyContext) => call(input, context);
  return ([...table.values()].some(isAsyncFunction) ? waiting : call) as unknown as CallByType<Handlers>;
}

/**
 * Makes the `applyBatch` of a DiskMachine. It calls the handler of each command, and waits for it before the next. A handler refuses a
 * command by returning an `Error`. If it throws, the member stops. A command without a handler fails with InvalidError.
 */
export function batchByType<Handlers extends HandlersByType>(handlers: Handlers): BatchCallByType<Handlers> {
  const table = new Map(Object.entries(handlers));
  const applyBatch = async (batch: readonly CommittedCommand<Typed>[]): Promise<unknown[]> => {
    const results: unknown[] = [];
    for (const committed of batch) {
      const { command } = committed;
      const handler = table.get(command?.type);
      if (handler === undefined) results.push(unknownType(command));
      else results.push(await handler.call(handlers, command as never, committed));
    }
    return results;
  };
  return applyBatch as unknown as BatchCallByType<Handlers>;
}

/** A function for each `type`. Its first parameter declares the other fields. */
export type HandlersByType = Readonly<Record<string, (input: never, context: ApplyContext) => unknown>>;

/** The commands or queries that these handlers take. */
export type InputByType<Handlers> = {
  [Type in keyof Handlers & string]: { readonly type: Type } & FieldsOfHandler<Handlers[Type]>;
}[keyof Handlers & string];

/** The type of a handler's first parameter. Without a declared one, the input has only its `type`. */
export type FieldsOfHandler<Handler> = Handler extends (input: infer Fields, context: never) => unknown
  ? [Fields] extends [never]
    ? unknown
    : Fields
  : never;

/** What each handler returns. `ReturnType` would give `any` for a handler whose input is not declared. */
export type OutputByType<Handlers extends HandlersByType> = {
  [Type in keyof Handlers]: Handlers[Type] extends (...given: never) => infer Output ? Output : never;
};

/** What `submit` resolves with for each handler of a batch. */
export type BatchOutputByType<Handlers extends HandlersByType> = {
  [Type in keyof Handlers]: Exclude<Awaited<OutputByType<Handlers>[Type]>, Error>;
};

/**
 * What `byType()` returns. It fits `read` only if no handler takes a context. It is an intersection, because TypeScript infers from a
 * call that returns a plain function only after it has typed the machine's `versionNeeded`.
 */
export type CallByType<Handlers extends HandlersByType> = WithOutputs<
  InputByType<Handlers>,
  OutputByType<Handlers>
> &
  ((
    input: InputByType<Handlers>,
    ...context: Handlers[keyof Handlers] extends (input: never) => unknown ? [ApplyContext?] : [ApplyContext]
  ) => AnyOutput<OutputByType<Handlers>[keyof Handlers]>);

/** The outputs of all handlers as one type, in the form that a DiskMachine's `read` has. */
export type AnyOutput<Output> = [Extract<Output, Promise<unknown>>] extends [never]
  ? Output
  : Awaitable<Awaited<Output>>;

/** What `batchByType()` returns. */
export type BatchCallByType<Handlers extends HandlersByType> = WithOutputs<
  InputByType<Handlers>,
  BatchOutputByType<Handlers>
> &
  ((
    batch: readonly CommittedCommand<InputByType<Handlers>>[],
  ) => Promise<(BatchOutputByType<Handlers>[keyof Handlers] | Error)[]>);

/** Tells the compiler what a function returns for each `type`. */
export interface WithOutputs<Input, Outputs> {
  /** It does not exist at run time. Its parameter keeps a wider one of `versionNeeded` from becoming the type of the commands. */
  readonly '~outputs': (input: Input) => Outputs;
}

/** The functions of a machine from which `replicate()` learns the results and answers of each `type`. */
export interface MachineByType<Command, Results, Answers> {
  /** Made by `byType()`. */
  readonly apply?: WithOutputs<Command, Results>;
  /** Made by `batchByType()`. */
  readonly applyBatch?: WithOutputs<Command, Results>;
  /** Made by `byType()`. */
  readonly read?: WithOutputs<never, Answers>;
}

/** A `submit` whose result depends on the command's `type`. It adds nothing to a machine without handlers. */
export type SubmitByType<Command, Results> = unknown extends Results
  ? unknown
  : {
      submit<Type extends keyof Results>(
        command: Command & { readonly type: Type },
        options?: SubmitOptions,
      ): Promise<Results[Type]>;
    };

/** An `ask` whose answer depends on the query's `type`. It adds nothing to a machine without handlers. */
export type AskByType<Query, Answers> = unknown extends Answers
  ? unknown
  : {
      ask<Type extends keyof Answers>(
        query: Query & { readonly type: Type },
        options?: AskOptions,
      ): Promise<Awaited<Answers[Type]>>;
    };

/** An input may come from a program without types, so it may also be null, or lack the field. */
interface Typed {
  readonly type: string;
}

/** Members compare their errors. So the message must not list the known types, which differ during an upgrade. */
function unknownType(input: Typed): InvalidError {
  return new InvalidError(
    typeof input?.type === 'string'
      ? `The machine has no handler for the type ${JSON.stringify(input.type)}`
      : 'The command or query has no string in its field `type`',
    'Set `type` to the name of a handler.',
  );
}
