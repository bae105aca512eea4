/** Carries out the requests of one client with a session, in their order, and writes the answers. */

import { assert } from '@synod/consensus';
import type { ClusterTime } from '@synod/coordination/state/cluster-time.ts';
import {
  singleWrite,
  type TreeCommand,
  type TreeResult,
  type WriteOrigin,
  type ZnodeOutcome,
} from '@synod/coordination/tree/tree-commands.ts';
import { TREE_ERROR } from '@synod/coordination/tree/tree-errors.ts';
import { hasValidNumbers } from '@synod/coordination/tree/tree-imports.ts';
import type { TreeReading } from '@synod/coordination/tree/tree-reading.ts';
import { kindsOf } from '../../../base/admission/admission.ts';
import type { RequestKind } from '../../../base/admission/lanes.ts';
import { SMALL_BYTES } from '../../../base/admission/limits.ts';
import type { Work } from '../../../base/admission/work.ts';
import { ERROR } from '../records/error-codes.ts';
import { type JuteReader, JuteWriter, UndecodableRecord } from '../records/jute.ts';
import { OPCODE } from '../records/opcodes.ts';
import { REQUESTS } from '../records/records.ts';
import type { ZooKeeperSettings } from '../settings/settings.ts';
import type { WatchTable } from '../watches/watch-table.ts';
import {
  CHILD_BYTES,
  CHILDREN_A_STEP,
  childCount,
  childListing,
  dataListing,
  type Listing,
  NameWriter,
} from './children.ts';
import { multiListing, operationsOf, readMulti, writeEnd, writeMultiOutcomes } from './multi.ts';
import { isSingleWrite, readOperation, writeOutcome } from './operations.ts';
import { READS, type Read } from './reads.ts';
import { RequestOrder } from './request-order.ts';
import type { Requester } from './requester.ts';
import { setWatches, stepsOf } from './set-watches.ts';
import type { TreeAccess, TreeAnswer, TreeRequests } from './tree-access.ts';

/** Where the answers of a client go. */
export interface AnswerOutput {
  /** The client must read before it gets more answers. */
  readonly isFull: boolean;
  /** The client's address has more unread answers than its share of the memory. */
  readonly lacksMemory: boolean;
  /** @param write writes the record behind the header, and returns the error of the header */
  reply(xid: number, zxid: number, write: (writer: JuteWriter) => number): void;
  /** Keeps events back until `replyInParts`. They are of changes that the answer does not show. */
  holdEvents(): void;
  /** A successful answer. `sent` is called when the parts are no longer needed. */
  replyInParts(xid: number, zxid: number, parts: readonly Uint8Array[], sent: () => void): void;
}

export interface RequestHandlerOptions {
  readonly tree: TreeAccess;
  readonly writes: TreeRequests;
  readonly watches: WatchTable<Requester>;
  readonly settings: ZooKeeperSettings;
  readonly time: ClusterTime;
  readonly requester: Requester;
  /** The attachment of the session that this connection has. Undefined: there is no leader, and the client may only read. */
  readonly attachment: number | undefined;
  /** The last change that the client may know of. */
  readonly zxid: number;
  /** The client speaks the protocol of ZooKeeper 3.3, as Node's does. An error code of a later release ends its process. */
  readonly isOldClient: boolean;
  readonly output: AnswerOutput;
  /** Begins the work of a request. */
  readonly begin: (kind: RequestKind) => Work;
  /** Each request is reported once when it is over. */
  readonly onAnswered: (request: ClientRequest) => void;
  /** The session is about to end on the client's wish. */
  readonly onClosing: () => void;
  /** The client must be disconnected: after the answers so far were sent, or at once because the outcome of a write is unknown. */
  readonly onEnd: (how: 'afterAnswers' | 'atOnce') => void;
}

export interface ClientRequest {
  readonly xid: number;
  readonly opcode: number;
  readonly receivedMs: number;
  readonly bytes: number;
  /** What follows the header. */
  readonly body: JuteReader;
}

/** An operation of a multi has about this size. */
const BYTES_AN_OPERATION = 100;

/** The zxid in the answer to an unknown request. */
const NO_ZXID = -1;

export class RequestHandler {
  private readonly options: RequestHandlerOptions;
  private readonly order = new RequestOrder(() => !this.options.output.isFull);
  private readonly writes: TreeRequests;
  /** Oldest first. */
  private readonly underWay: Work[] = [];
  /** Of the last answer. It never falls. */
  lastZxid: number;

  constructor(options: RequestHandlerOptions) {
    this.options = options;
    this.writes = options.writes;
    this.lastZxid = options.zxid;
  }

  /** Requests without an answer. */
  get outstanding(): number {
    return this.order.outstanding;
  }

  get isBackedUp(): boolean {
    return this.order.isBackedUp;
  }

  /** Goes on with the requests that waited for room in the output. */
  proceed(): void {
    this.order.proceed();
  }

  close(): void {
    this.order.close();
    for (const work of this.underWay.splice(0)) work.end();
    this.writes.close();
  }

  handle(request: ClientRequest): void {
    const { opcode } = request;
    const read = READS.get(opcode);
    if (this.options.attachment === undefined && needsLeader(opcode))
      this.answer(request, () => ERROR.notReadOnly);
    else if (opcode === OPCODE.getChildren || opcode === OPCODE.getChildren2)
      this.list(request, (body) => childListing(REQUESTS.watch.read(body), opcode === OPCODE.getChildren2));
    else if (opcode === OPCODE.getData) this.list(request, (body) => dataListing(REQUESTS.watch.read(body)));
    else if (read !== undefined) this.read(request, read);
    else if (isSingleWrite(opcode)) this.write(request);
    else if (opcode === OPCODE.multi) this.multi(request);
    else if (opcode === OPCODE.importZnode) this.importZnode(request);
    else if (opcode === OPCODE.multiRead) this.list(request, multiListing);
    else if (opcode === OPCODE.setWatches || opcode === OPCODE.setWatches2) this.setWatches(request);
    else if (opcode === OPCODE.closeSession) this.closeSession(request);
    else if (opcode === OPCODE.reconfig) {
      const { reconfigEnabled } = this.options.settings;
      this.answer(request, () => (reconfigEnabled ? ERROR.unimplemented : ERROR.reconfigDisabled));
    } else this.refuseUnknown(request);
  }

  /** Puts a request in line. Its work ends with `done`. */
  private add(request: ClientRequest, isWrite: boolean, start: (done: () => void, work: Work) => void): void {
    let work: Work;
    this.order.add({
      isWrite,
      admit: (go) => {
        work = this.options.begin(kindOf(request.opcode));
        this.underWay.push(work);
        const { bytes, opcode } = request;
        const operations = opcode === OPCODE.multi ? bytes / BYTES_AN_OPERATION : 1;
        if (!isWrite || work.mayWrite(bytes, operations, go)) work.run(go);
      },
      start: (done) =>
        start(() => {
          work.end();
          while (this.underWay[0]?.isOver) this.underWay.shift();
          done();
        }, work),
    });
  }

  private read(request: ClientRequest, read: Read): void {
    const { watches, requester, settings } = this.options;
    const isLinearizable = request.opcode === OPCODE.sync || settings.linearizableReads;
    this.whenItsTurnComes(request, isLinearizable, (tree) =>
      this.reply(request, tree.zxid, (writer) => read(request.body, { tree, watches, requester }, writer)),
    );
  }

  /** A long list is written in steps, and large data waits if memory is short. Later requests wait until the client has such an answer. */
  private list(request: ClientRequest, decode: (body: JuteReader) => Listing): void {
    const { tree, watches, requester, settings, output, onAnswered, onEnd } = this.options;
    const listing = valueOrError(() => decode(request.body));
    if (typeof listing === 'number') {
      this.answer(request, () => listing);
      return;
    }
    this.add(request, false, (done, work) => {
      const read = (isLinearizable: boolean, hasRoom: boolean): void =>
        tree.read(
          isLinearizable,
          (state) => answer(state, hasRoom),
          (failure) => failure && onEnd('atOnce'),
        );
      const answer = (state: TreeReading, hasRoom: boolean): void => {
        const context = { tree: state, watches, requester };
        const isLong = childCount(listing.paths, context) > CHILDREN_A_STEP;
        const dataBytes = listing.dataBytes(context);
        if (hasRoom) answerLarge(state, isLong);
        else if (isLong || (dataBytes > SMALL_BYTES && output.lacksMemory))
          work.reserve(dataBytes + childCount(new Set(listing.paths), context) * CHILD_BYTES).then(
            () => work.later(() => read(false, true)),
            () => onEnd('atOnce'),
          );
        else {
          this.reply(request, state.zxid, (writer) => listing.write(context, new NameWriter(writer)));
          done();
        }
      };
      const answerLarge = (state: TreeReading, isLong: boolean): void => {
        const names = new NameWriter(isLong ? undefined : new JuteWriter());
        const error = listing.write({ tree: state, watches, requester }, names);
        if (error !== ERROR.ok) {
          this.reply(request, state.zxid, () => error);
          done();
          return;
        }
        this.lastZxid = Math.max(this.lastZxid, state.zxid);
        if (isLong) {
          const { plan, tail } = names.inSteps();
          output.holdEvents();
          // The protocol has no refusal that clients retry. They do retry after a lost connection.
          work.build(plan, (outcome) =>
            outcome instanceof Error ? onEnd('atOnce') : send([...outcome.parts, tail]),
          );
        } else send([names.writer.copy()]);
      };
      const send = (parts: readonly Uint8Array[]): void => {
        work.awaitClient(() => onEnd('atOnce'));
        output.replyInParts(request.xid, this.lastZxid, parts, () => {
          onAnswered(request);
          done();
        });
      };
      read(settings.linearizableReads, false);
    });
  }

  private setWatches(request: ClientRequest): void {
    const { tree, watches, requester, onEnd } = this.options;
    const format = request.opcode === OPCODE.setWatches ? REQUESTS.setWatches : REQUESTS.setWatches2;
    this.add(request, false, (done, work) => {
      const steps = valueOrError(() => stepsOf(format.read(request.body)));
      const next = (): void => tree.read(false, takeStep, (failure) => failure && onEnd('atOnce'));
      const takeStep = (state: TreeReading): void => {
        const step = typeof steps === 'number' ? undefined : steps.shift();
        if (step === undefined) {
          // The client has been told what it missed.
          this.reply(request, state.zxid, () => (typeof steps === 'number' ? steps : ERROR.ok));
          done();
        } else if (setWatches(step, { tree: state, watches, requester })) work.later(next);
        // Clients ignore an error here, and would wait for events for ever. Without a connection they try another member.
        else onEnd('atOnce');
      };
      next();
    });
  }

  /** Answers a request that needs no state, after all before it. */
  private answer(request: ClientRequest, write: (writer: JuteWriter) => number): void {
    this.add(request, false, (done) => {
      this.reply(request, this.lastZxid, write);
      done();
    });
  }

  /** Disconnects the client, after all requests before this one were answered. */
  private refuseUnknown(request: ClientRequest): void {
    this.add(request, false, () => {
      const { output, onEnd } = this.options;
      // A real server does not answer this one either.
      if (request.opcode !== OPCODE.deleteContainer)
        output.reply(request.xid, NO_ZXID, () => ERROR.unimplemented);
      onEnd('afterAnswers');
    });
  }

  private whenItsTurnComes(
    request: ClientRequest,
    isLinearizable: boolean,
    answer: (tree: TreeReading) => void,
  ): void {
    this.add(request, false, (done) =>
      this.options.tree.read(isLinearizable, answer, (failure) => {
        if (failure === undefined) done();
        else this.options.onEnd('atOnce');
      }),
    );
  }

  private write(request: ClientRequest): void {
    const { opcode, body } = request;
    const operation = valueOrError(() => readOperation(opcode, body, this.options.settings));
    if (typeof operation === 'number') {
      this.answer(request, () => operation);
      return;
    }
    this.submit(
      request,
      () => singleWrite(this.origin(), operation),
      (result, writer) => {
        if (result.kind !== 'written') return ERROR.marshalling;
        const { outcome } = result;
        if (outcome.kind === 'refused') return outcome.error;
        writeOutcome(writer, opcode, outcome);
        return ERROR.ok;
      },
    );
  }

  private importZnode(request: ClientRequest): void {
    const change = valueOrError(() => REQUESTS.importZnode.read(request.body));
    if (typeof change === 'number') this.answer(request, () => change);
    else if (!hasValidNumbers(change)) this.answer(request, () => ERROR.badArguments);
    else
      this.submit(
        request,
        () => ({ module: 'tree', kind: 'import', change, ...this.origin() }),
        (result) =>
          result.kind === 'written' && result.outcome.kind === 'refused' ? result.outcome.error : ERROR.ok,
      );
  }

  private multi(request: ClientRequest): void {
    const parts = valueOrError(() => readMulti(request.body, this.options.settings));
    if (typeof parts === 'number') this.answer(request, () => parts);
    else if (parts.length === 0)
      this.answer(request, (writer) => {
        writeEnd(writer);
        return ERROR.ok;
      });
    else
      this.submit(
        request,
        () => ({ module: 'tree', kind: 'multi', operations: operationsOf(parts), ...this.origin() }),
        (result, writer) => {
          if (result.kind !== 'multiWritten') return ERROR.marshalling;
          writeMultiOutcomes(writer, parts, result.outcomes);
          return ERROR.ok;
        },
      );
  }

  private closeSession(request: ClientRequest): void {
    const { requester, attachment, onClosing } = this.options;
    if (attachment === undefined) {
      this.answer(request, () => ERROR.ok);
      return;
    }
    this.submit(
      request,
      () => {
        onClosing();
        return { module: 'tree', kind: 'closeSession', session: requester.session, attachment };
      },
      () => ERROR.ok,
    );
  }

  private origin(): WriteOrigin {
    const { requester, attachment, settings } = this.options;
    assert(attachment !== undefined, 'writes are refused without a leader');
    return {
      session: requester.session,
      attachment,
      timeMs: this.options.time.nowMs(),
      identities: requester.identities,
      enforcesQuotas: settings.enforcesQuotas,
    };
  }

  private submit(
    request: ClientRequest,
    command: () => TreeCommand,
    write: (result: TreeResult, writer: JuteWriter) => number,
  ): void {
    this.add(request, true, (done) =>
      this.writes.submit(command(), (answer) => {
        this.complete(request, answer, write);
        done();
      }),
    );
  }

  private complete(
    request: ClientRequest,
    answer: TreeAnswer,
    write: (result: TreeResult, writer: JuteWriter) => number,
  ): void {
    if (answer.kind === 'abandoned' || hasLostSession(answer)) this.options.onEnd('atOnce');
    else if (answer.kind === 'serviceFailure' || answer.kind === 'failure') {
      const code = answer.kind === 'failure' ? answer.reason.code : answer.code;
      const error = (this.options.isOldClient ? OLD_KNOWN_FAILURES : KNOWN_FAILURES)[code];
      // No error says that the outcome is unknown. Clients learn it from the lost connection.
      if (error === undefined) this.options.onEnd('atOnce');
      else this.reply(request, this.lastZxid, () => error);
    } else this.reply(request, answer.zxid, (writer) => write(answer, writer));
  }

  private reply(request: ClientRequest, zxid: number, write: (writer: JuteWriter) => number): void {
    this.lastZxid = Math.max(this.lastZxid, zxid);
    const { output, onAnswered, onEnd } = this.options;
    output.reply(request.xid, this.lastZxid, (writer) => {
      const start = writer.length;
      const error = valueOrError(() => write(writer));
      if (error === ERROR.ok) return error;
      writer.truncate(start);
      // A real server sends a record with this one error.
      if (request.opcode === OPCODE.multiRead) writeEnd(writer);
      return error === ERROR.quotaExceeded && this.options.isOldClient ? ERROR.system : error;
    });
    onAnswered(request);
    if (request.opcode === OPCODE.closeSession) onEnd('afterAnswers');
  }
}

const KINDS = kindsOf('zookeeper', /^closeSession$/);
const KIND_OF_OPCODE = new Map<number, RequestKind>(
  Object.entries(OPCODE).map(([name, opcode]) => [opcode, KINDS(name)]),
);

function kindOf(opcode: number): RequestKind {
  return KIND_OF_OPCODE.get(opcode) ?? KINDS('other');
}

function needsLeader(opcode: number): boolean {
  return isUpdate(opcode) || opcode === OPCODE.sync || opcode === OPCODE.reconfig;
}

/** Whether the request changes znodes. */
export function isUpdate(opcode: number): boolean {
  return isSingleWrite(opcode) || opcode === OPCODE.multi || opcode === OPCODE.importZnode;
}

/** Commands that certainly had no effect. */
export const KNOWN_FAILURES: Readonly<Record<string, number>> = {
  noSpace: ERROR.quotaExceeded,
  tooManyRequests: ERROR.throttled,
  requestTooLarge: ERROR.badArguments,
  clusterVersionTooLow: ERROR.unimplemented,
};
const OLD_KNOWN_FAILURES: typeof KNOWN_FAILURES = {
  ...KNOWN_FAILURES,
  noSpace: ERROR.system,
  tooManyRequests: ERROR.system,
};

export function outcomesOf(answer: TreeAnswer | undefined): readonly ZnodeOutcome[] {
  if (answer?.kind === 'written') return [answer.outcome];
  return answer?.kind === 'multiWritten' ? answer.outcomes : [];
}

/** The session ended, or another connection took it over. */
function hasLostSession(answer: TreeAnswer): boolean {
  return outcomesOf(answer).some(
    (outcome) =>
      outcome.kind === 'refused' &&
      (outcome.error === TREE_ERROR.sessionExpired || outcome.error === TREE_ERROR.sessionMoved),
  );
}

/** The result, or MARSHALLINGERROR if a record cannot be decoded. */
function valueOrError<Value>(run: () => Value): Value | number {
  try {
    return run();
  } catch (error) {
    if (error instanceof UndecodableRecord) return ERROR.marshalling;
    throw error;
  }
}
