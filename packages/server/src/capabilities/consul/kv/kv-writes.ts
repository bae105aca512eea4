/** PUT and DELETE /v1/kv. */
import { type BatchOperation, NO_FLAGS } from '@synod/coordination';
import { type ConsulAnswer, json } from '../calls/answer.ts';
import type { ConsulCall } from '../calls/consul-call.ts';
import { badRequest, ConsulError } from '../calls/consul-error.ts';
import { flagsOf, parseUnsigned, revisionOf } from '../calls/unsigned.ts';
import { NOBODYS_SESSION, sessionOfUuid } from '../calls/uuid.ts';
import type { BatchRunner } from './batch-runner.ts';
import type { KvNames } from './kv-names.ts';

export class KvWrites {
  private readonly names: KvNames;
  private readonly runner: BatchRunner;

  constructor(names: KvNames, runner: BatchRunner) {
    this.names = names;
    this.runner = runner;
  }

  put(call: ConsulCall): Promise<ConsulAnswer> {
    const { query, body } = call;
    const key = this.names.keyOf(call.parameters['key']!);
    refuseConflicts(query, ['cas', 'acquire', 'release']);
    const flags = query.has('flags') ? flagsOf(parseUnsigned(query.get('flags')!)) : NO_FLAGS;
    const content = { key, value: body, flags };
    const [kind, holder] = query.has('acquire')
      ? (['lock', query.get('acquire')!] as const)
      : (['unlock', query.get('release') ?? ''] as const);
    if (query.has('acquire') || query.has('release')) {
      if (holder === '') throw new ConsulError(500, 'missing session');
      const session = sessionOfUuid(holder) ?? NOBODYS_SESSION;
      return this.run(call, { kind, ...content, session }, holder);
    }
    const expectedRevision = query.has('cas') ? revisionOf(parseUnsigned(query.get('cas')!)) : undefined;
    return this.run(call, { kind: 'put', ...content, expectedRevision });
  }

  delete(call: ConsulCall): Promise<ConsulAnswer> {
    const { query } = call;
    const name = call.parameters['key']!;
    refuseConflicts(query, ['recurse', 'cas']);
    if (query.has('recurse')) return this.run(call, { kind: 'deleteAll', spans: this.names.below(name) });
    const expectedRevision = query.has('cas') ? revisionOf(parseUnsigned(query.get('cas')!)) : undefined;
    return this.run(call, { kind: 'delete', key: this.names.keyOf(name), expectedRevision });
  }

  private async run(call: ConsulCall, operation: BatchOperation, holder = ''): Promise<ConsulAnswer> {
    const [outcome] = (await this.runner.run(call, [operation])).outcomes;
    if (outcome?.kind === 'refused' && outcome.why.code === 'noSuchSession') throw noSession(holder);
    return json(outcome?.kind === 'done');
  }
}

/** Patroni knows this error by its beginning. */
function noSession(id: string): ConsulError {
  return new ConsulError(500, `invalid session ${JSON.stringify(id)}`);
}

function refuseConflicts(query: URLSearchParams, names: readonly string[]): void {
  if (names.filter((name) => query.has(name)).length > 1)
    throw badRequest(`Conflicting flags: ${query.toString()}\n`);
}
