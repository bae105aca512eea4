/** Exchanges hashes of the keyspace between members: the question and its answers as bytes, who asks, and who answers. */
import { ByteReader, ByteWriter, MalformedBytes, type MemberId, unreachable } from '@synod/consensus';
import type { Failure } from '../../machine/commands.ts';
import { type Revision, revision } from '../../state/values.ts';
import { type CallOutcome, METHOD, type PeerCalls } from '../peer-calls.ts';
import type { KeyspaceHashed, ServiceFailure } from '../service-api.ts';
import type { StateHashes } from '../state-hashes.ts';

export interface KeyspaceHashCallsParts {
  readonly calls: Pick<PeerCalls, 'serve' | 'call'>;
  readonly hashes: Pick<StateHashes, 'ofKeyspace'>;
  /** The hash that this member stored at a compaction of this revision. */
  readonly kept: (revision: Revision) => KeyspaceSum | undefined;
  /**
   * Waits for what the asker has committed, if it leads. Its question overtakes entries, and without this member's hash
   * no majority may be left to name a damaged one.
   */
  readonly catchUpWith: (asker: MemberId, done: () => void) => void;
  /** All other members. */
  readonly others: () => readonly MemberId[];
  readonly isConnected: (member: MemberId) => boolean;
  /** Longer than for other questions, because a large keyspace takes a while to read. */
  readonly timeoutTicks: number;
}

export interface MemberAnswer {
  readonly member: MemberId;
  readonly answer: KeyspaceAnswer;
}

export class KeyspaceHashCalls {
  private readonly parts: KeyspaceHashCallsParts;

  constructor(parts: KeyspaceHashCallsParts) {
    this.parts = parts;
    parts.calls.serve(METHOD.keyspaceHash, (bytes, answer, from) => {
      const question = decodeKeyspaceQuestion(bytes);
      parts.catchUpWith(from, () => this.answer(question, (own) => answer(encodeKeyspaceAnswer(own))));
    });
  }

  /** All members but this one. */
  others(): readonly MemberId[] {
    return this.parts.others();
  }

  isConnected(member: MemberId): boolean {
    return this.parts.isConnected(member);
  }

  /** The hash of this member's keyspace. */
  own(revision: Revision, done: (answer: KeyspaceAnswer) => void): void {
    this.answer({ revision, mayBeKept: false }, done);
  }

  /** Asks all other members. `done` is called once, when each has answered or timed out. */
  askOthers(question: KeyspaceQuestion, done: (answers: readonly MemberAnswer[]) => void): void {
    const others = this.others();
    const answers: MemberAnswer[] = [];
    let missing = others.length;
    if (missing === 0) done([]);
    for (const member of others)
      this.ask(member, question, (answer) => {
        answers.push({ member, answer });
        if (--missing === 0) done(answers);
      });
  }

  /** Asks one member. One that is not connected counts as silent. */
  ask(member: MemberId, question: KeyspaceQuestion, done: (answer: KeyspaceAnswer) => void): void {
    if (!this.isConnected(member)) {
      done({ kind: 'none', why: 'silent' });
      return;
    }
    const bytes = encodeKeyspaceQuestion(question);
    const { timeoutTicks } = this.parts;
    this.parts.calls.call(
      member,
      METHOD.keyspaceHash,
      bytes,
      (outcome) => done(answerIn(outcome)),
      timeoutTicks,
    );
  }

  private answer(question: KeyspaceQuestion, done: (answer: KeyspaceAnswer) => void): void {
    const kept = question.mayBeKept ? this.parts.kept(question.revision) : undefined;
    if (kept !== undefined) done(kept);
    else this.parts.hashes.ofKeyspace(question.revision, { complete: (result) => done(answerOf(result)) });
  }
}

function answerOf(result: KeyspaceHashed | Failure | ServiceFailure): KeyspaceAnswer {
  switch (result.kind) {
    case 'keyspaceHashed': {
      const { sum, compactedTo, hashRevision, revision } = result;
      return { kind: 'sum', sum, compactedTo, hashRevision, revision };
    }
    case 'failure':
      return {
        kind: 'none',
        why: result.reason.code === 'revisionInFuture' ? 'future' : 'compacted',
      };
    case 'serviceFailure':
      return { kind: 'none', why: 'busy' };
  }
}

/** An answer that cannot be read counts as silence. */
function answerIn(outcome: CallOutcome): KeyspaceAnswer {
  if (outcome.kind !== 'answered') return { kind: 'none', why: 'silent' };
  try {
    return decodeKeyspaceAnswer(outcome.payload);
  } catch (error) {
    if (!(error instanceof MalformedBytes)) throw error;
    return { kind: 'none', why: 'silent' };
  }
}

export interface KeyspaceQuestion {
  /** 0: the current one. */
  readonly revision: Revision;
  /** Whether the member may answer with the hash that it stored at a compaction. Otherwise it reads its store. */
  readonly mayBeKept: boolean;
}

/** A hash of a keyspace in 32 bits. Comparable with others of the same revision and compaction. */
export interface KeyspaceSum {
  readonly kind: 'sum';
  readonly sum: number;
  /** The compaction at which the hashed history begins. -1: there was none. */
  readonly compactedTo: number;
  readonly hashRevision: Revision;
  /** The current revision of that member when it answered. */
  readonly revision: Revision;
}

export interface NoKeyspaceSum {
  readonly kind: 'none';
  readonly why: 'compacted' | 'future' | 'busy' | 'silent';
}

export type KeyspaceAnswer = KeyspaceSum | NoKeyspaceSum;

/** Numbers are part of the peer protocol. */
const ANSWERED = 0;
const REASONS: readonly NoKeyspaceSum['why'][] = ['silent', 'compacted', 'future', 'busy'];

export function encodeKeyspaceQuestion(question: KeyspaceQuestion): Uint8Array {
  const writer = new ByteWriter(10);
  writer.varint(question.revision);
  writer.u8(question.mayBeKept ? 1 : 0);
  return writer.finish();
}

/** @throws MalformedBytes */
export function decodeKeyspaceQuestion(bytes: Uint8Array): KeyspaceQuestion {
  const reader = new ByteReader(bytes);
  const question = { revision: revision(reader.varint()), mayBeKept: reader.u8() === 1 };
  reader.end();
  return question;
}

export function encodeKeyspaceAnswer(answer: KeyspaceAnswer): Uint8Array {
  const writer = new ByteWriter(32);
  switch (answer.kind) {
    case 'sum':
      writer.u8(ANSWERED);
      writer.varint(answer.sum);
      writer.varint(answer.compactedTo + 1);
      writer.varint(answer.hashRevision);
      writer.varint(answer.revision);
      break;
    case 'none':
      writer.u8(1 + REASONS.indexOf(answer.why));
      break;
    default:
      unreachable(answer);
  }
  return writer.finish();
}

/** @throws MalformedBytes */
export function decodeKeyspaceAnswer(bytes: Uint8Array): KeyspaceAnswer {
  const reader = new ByteReader(bytes);
  const code = reader.u8();
  if (code !== ANSWERED) {
    reader.end();
    const why = REASONS[code - 1];
    if (why === undefined) throw new MalformedBytes(`an answer about a keyspace with code ${code}`);
    return { kind: 'none', why };
  }
  const answer: KeyspaceSum = {
    kind: 'sum',
    sum: reader.varint(),
    compactedTo: reader.varint() - 1,
    hashRevision: revision(reader.varint()),
    revision: revision(reader.varint()),
  };
  reader.end();
  return answer;
}

/**
 * Answers for a member that has no keyspace yet that there is nothing to compare. Without an answer, a check would
 * wait for its timeout.
 */
export function serveNoKeyspaceHash(calls: Pick<PeerCalls, 'serve'>): void {
  calls.serve(METHOD.keyspaceHash, (_question, answer) =>
    answer(encodeKeyspaceAnswer({ kind: 'none', why: 'busy' })),
  );
}
