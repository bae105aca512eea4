/** Transactions: the cluster checks conditions and runs operations atomically. The results have the operations' types. */

import type { Compare } from '@synod/client/etcd-messages.ts';
import type { PartialMessage } from '@synod/client/protobuf/message-type.ts';
import { RPC } from '@synod/client/rpc.ts';
import { checkChoice, checkOptions } from './argument-checks.ts';
import type { Cancellable } from './cancellation.ts';
import { InvalidError } from './errors.ts';
import { type Keys, selectionOf } from './key-selection.ts';
import type { Operation } from './operations.ts';
import type { Requests } from './requests.ts';
import { type Data, toWire } from './text.ts';

/** Created by `when`. */
export interface Condition {
  /** @hidden */
  readonly compare: PartialMessage<Compare>;
}

const RESULT = { equals: 0, above: 1, below: 2, differs: 3 } as const;
const TARGET = { version: 0, created: 1, revision: 2, value: 3, lease: 4 } as const;
/** How a value or a number must compare with the given one: `equals` (the default), `above`, `below` or `differs`. */
type Comparison = keyof typeof RESULT;

/**
 * A condition on a key: `when('a').value('1')`, `when('b').isMissing()`. With several keys, as in `when({ prefix: 'a/' })`, it
 * must hold for each of them.
 */
export function when(keys: Data | Keys) {
  const range = selectionOf(keys);
  const condition = (
    target: keyof typeof TARGET,
    comparison: Comparison,
    operand: PartialMessage<Compare>,
  ): Condition => {
    checkChoice('comparison', comparison, Object.keys(RESULT));
    const [number = 'undefined'] = Object.values(operand);
    if (target !== 'value' && !Number.isSafeInteger(number))
      throw new InvalidError(
        `A condition compares a number with ${number}`,
        'Give a whole number; a missing key has 0.',
      );
    return { compare: { ...range, target: TARGET[target], result: RESULT[comparison], ...operand } };
  };
  return {
    value: (value: Data, comparison: Comparison = 'equals') =>
      condition('value', comparison, { value: toWire(value) }),
    /** The key has not changed since the entry with this revision. */
    revision: (revision: number, comparison: Comparison = 'equals') =>
      condition('revision', comparison, { mod_revision: revision }),
    createdRevision: (revision: number, comparison: Comparison = 'equals') =>
      condition('created', comparison, { create_revision: revision }),
    version: (version: number, comparison: Comparison = 'equals') =>
      condition('version', comparison, { version }),
    exists: () => condition('created', 'above', { create_revision: 0 }),
    isMissing: () => condition('created', 'equals', { create_revision: 0 }),
  };
}

/** The operations of one branch. */
export type Operations = readonly Operation<unknown>[];
/** The results of the operations, in their order. */
type ResultsOf<Given extends Operations> = {
  readonly [At in keyof Given]: Given[At] extends Operation<infer Result> ? Result : never;
};

/** What `synod.transaction()` takes. */
export interface Transaction<Do extends Operations, Else extends Operations> {
  /** If all conditions hold, or if there are none, `do` runs, otherwise `else`. */
  readonly if?: readonly Condition[];
  readonly do?: Do;
  readonly else?: Else;
}

/** Which branch ran, and the results of its operations in their order. */
export type TransactionResult<Do extends Operations, Else extends Operations> =
  | { readonly succeeded: true; readonly revision: number; readonly results: ResultsOf<Do> }
  | { readonly succeeded: false; readonly revision: number; readonly results: ResultsOf<Else> };

export async function transact<const Do extends Operations = [], const Else extends Operations = []>(
  requests: Requests,
  transaction: Transaction<Do, Else>,
  options?: Cancellable,
): Promise<TransactionResult<Do, Else>> {
  checkOptions('transaction()', transaction, { if: true, do: true, else: true });
  for (const [name, part] of Object.entries(transaction))
    if (part !== undefined && !Array.isArray(part))
      throw new InvalidError(`\`${name}\` is no array`, 'Put its elements in brackets.');
  const { if: conditions = [], do: operations = [], else: otherwise = [] } = transaction;
  if (!conditions.every((condition) => condition?.compare !== undefined))
    throw new InvalidError(
      '`if` has an element that is no condition',
      "Make it with when(), as in when('a').value('1').",
    );
  if (![...operations, ...otherwise].every((operation) => operation?.request !== undefined))
    throw new InvalidError(
      '`do` or `else` has an element that is no operation',
      "Make it with op, as in op.put('a', '2').",
    );
  const onlyReads = [...operations, ...otherwise].every(({ request }) => request.request_range !== undefined);
  const answer = await requests.call(
    onlyReads ? { ...RPC.transaction, isRepeatable: true } : RPC.transaction,
    {
      compare: conditions.map((condition) => condition.compare),
      success: operations.map(({ request }) => request),
      failure: otherwise.map(({ request }) => request),
    },
    options,
  );
  const revision = answer.header?.revision ?? 0;
  const results = (answer.succeeded ? operations : otherwise).map(({ read }, at) =>
    read(answer.responses[at]!, revision),
  );
  return { succeeded: answer.succeeded, revision, results } as unknown as TransactionResult<Do, Else>;
}
