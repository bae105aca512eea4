/** A machine at the version that knows sessions, with one member as a node, and short ways to use sessions and keys. */
import assert from 'node:assert/strict';
import {
  type BatchOperation,
  type BatchOutcome,
  type CommandResult,
  type KeyRecord,
  key,
  type NewSession,
  NO_FLAGS,
  type SessionId,
  sessionId,
} from '@synod/coordination';
import { batchesModule } from '../../../src/batches/batches-module.ts';
import type { Sessions } from '../../../src/sessions/sessions.ts';
import { sessionsModule } from '../../../src/sessions/sessions-module.ts';
import { MachineUnderTest, MEMBER } from '../../machine/machine-under-test.ts';

export const NODE = 'm1';

export class SessionMachine extends MachineUnderTest {
  private sessionCount = 0;

  static ready(...options: ConstructorParameters<typeof MachineUnderTest>): SessionMachine {
    const subject = new SessionMachine(...options);
    subject.run({ module: 'versions', kind: 'raise', version: 2 });
    subject.run({ module: 'members', kind: 'publish', id: MEMBER, name: NODE, peerUrls: [], clientUrls: [] });
    return subject;
  }

  get sessions(): Sessions {
    return this.machine.state(sessionsModule);
  }

  create(options: Partial<NewSession> = {}): { readonly id: SessionId; readonly result: CommandResult } {
    const id = sessionId((++this.sessionCount).toString(16).padStart(16, '0').repeat(2));
    const [result] = this.run({
      module: 'sessions',
      kind: 'create',
      id,
      name: '',
      node: NODE,
      nodeChecks: ['serfHealth'],
      serviceChecks: [],
      atEnd: 'unlock',
      lockDelayNs: 0,
      ttl: '',
      leaseSeconds: 0,
      ...options,
    });
    return { id, result: result! };
  }

  created(options: Partial<NewSession> = {}): SessionId {
    const { id, result } = this.create(options);
    assert.equal(result.kind, 'sessionCreated');
    return id;
  }

  end(id: SessionId): void {
    assert.equal(this.run({ module: 'sessions', kind: 'end', id })[0]?.kind, 'sessionEnded');
  }

  batch(...operations: readonly BatchOperation[]): readonly BatchOutcome[] {
    const knownDelays = this.sessions.delayCount;
    const [result] = this.run({ module: 'batches', kind: 'run', operations, knownDelays });
    assert.ok(result?.kind === 'batch', `a batch is answered with ${result?.kind}`);
    return result.outcomes;
  }

  /** Whether each operation succeeded, or why not. */
  codes(...operations: readonly BatchOperation[]): readonly string[] {
    return this.batch(...operations).map((outcome) => (outcome.kind === 'done' ? 'done' : outcome.why.code));
  }

  record(name: string): KeyRecord | undefined {
    return this.machine.state(batchesModule).keys.recordOf(key(name));
  }
}

export const put = (name: string, value = 1, expectedRevision?: number): BatchOperation => ({
  kind: 'put',
  key: key(name),
  value: Uint8Array.of(value),
  flags: NO_FLAGS,
  expectedRevision,
});

export const lock = (name: string, session: SessionId, value = 1): BatchOperation => ({
  kind: 'lock',
  key: key(name),
  value: Uint8Array.of(value),
  flags: NO_FLAGS,
  session,
});

export const unlock = (name: string, session: SessionId, value = 1): BatchOperation =>
  ({
    ...lock(name, session, value),
    kind: 'unlock',
  }) as BatchOperation;

export const remove = (name: string, expectedRevision?: number): BatchOperation => ({
  kind: 'delete',
  key: key(name),
  expectedRevision,
});
