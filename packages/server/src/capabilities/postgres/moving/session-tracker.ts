/** Watches both directions of a session, to know when it is idle and what it needs at another primary. No commit's safety depends on it. */
import { MessageScanner } from '../wire/message-scanner.ts';
import { ANSWER, AUTHENTICATION, COPY, REQUEST } from '../wire/messages.ts';
import type { MovedSession } from './session-state.ts';
import { SessionTrail } from './session-trail.ts';

const WEAKENS_COMMIT = /\bset\s+(local\s+|session\s+)?synchronous_commit\s*(=|to)\s*'?(off|local)/i;
/** Every statement that the other patterns find has one of these words. */
const MAY_CHANGE_SESSION = /set|advisory/i;
const TAKES_LOCK = /advisory_(xact_)?lock/i;

export class SessionTracker {
  readonly requests = new MessageScanner(
    [REQUEST.query, REQUEST.parse, REQUEST.bind, REQUEST.password],
    (type, body, isWhole) => this.requested(type, body, isWhole),
  );
  readonly answers = new MessageScanner(
    [ANSWER.ready, ANSWER.authentication, ANSWER.cancelKey],
    (type, body) => this.answered(type, body),
  );
  /** How many times the server must still say that it is ready. The first time is for the login. */
  private unanswered = 1;
  /** The client has sent a part of a request, and no Sync yet. */
  private isInRequest = false;
  private isInTransaction = false;
  /** The type of the last request that is not a part of a COPY. */
  private lastRequest = '';
  /** The server reads the data of a COPY, and ignores a Sync meanwhile. */
  private isCopying = false;
  /** The client has sent a Sync between its COPY and the end of the data. */
  private hasSyncInCopy = false;
  private readonly login: string[] = [];
  private cancelKey = '';
  private unnamedStatement: Buffer | undefined;
  /** Parse messages that the server has not confirmed. It skips those that follow an error. */
  private unparsed = 0;
  readonly trail = new SessionTrail();
  /** The server's next message tells whether the password is right. */
  awaitsVerdict = false;
  /** The last message of either side explains why the connection ends. */
  isEndExplained = false;
  /** The server streams WAL or changes, so the session will not become idle. */
  isStreaming = false;
  /** The client has asked for commits that do not wait. */
  hasWeakenedCommit = false;
  /** The client's SQL has asked for an advisory lock. */
  mayHoldLock = false;
  /** The client has logged in with its password from before a rotation of secrets. */
  hasOldPassword = false;

  /** Of the role's password at the login, in base64. */
  get salt(): string | undefined {
    return /,s=([^,]+)/.exec(this.login[1] ?? '')?.[1];
  }

  get awaitsAnswer(): boolean {
    return this.unanswered > 0 || this.isInRequest;
  }

  get isIdle(): boolean {
    return (
      !this.awaitsAnswer &&
      !this.isInTransaction &&
      this.requests.isBetweenMessages &&
      this.answers.isBetweenMessages
    );
  }

  /** What only the proxy knows of the session. @throws Error if the session cannot be moved */
  belongings(): Omit<MovedSession, 'state'> {
    if (this.trail.obstacle !== undefined) throw new Error(`it ${this.trail.obstacle}`);
    const [clientFirst = '', serverFirst = '', clientFinal = ''] = this.login;
    return {
      login: [clientFirst, serverFirst, clientFinal],
      cancelKey: this.cancelKey,
      unnamedStatement: this.unnamedStatement?.toString('base64'),
    };
  }

  private requested(type: string, body: Buffer, isWhole: boolean): void {
    if (type === COPY.done) this.hasSyncInCopy = this.lastRequest === REQUEST.sync;
    if (type === COPY.data || type === COPY.done || type === REQUEST.copyFail) return;
    this.lastRequest = type;
    if (type === REQUEST.password) {
      // The first one begins with the name of the mechanism and a length.
      const start = this.login.length === 0 ? body.indexOf(0) + 5 : 0;
      if (this.login.length < 3) this.login.push(body.toString('utf8', start));
      return;
    }
    this.isEndExplained ||= type === REQUEST.terminate;
    this.isInRequest = type !== REQUEST.query && type !== REQUEST.sync && type !== REQUEST.call;
    if (!this.isInRequest) this.unanswered++;
    if (type === REQUEST.bind) this.trail.bind(body);
    if (type === REQUEST.call) this.trail.calledUnknown();
    if (type !== REQUEST.query && type !== REQUEST.parse) return;
    if (type === REQUEST.parse) this.unparsed++;
    if (type === REQUEST.query) this.unnamedStatement = undefined;
    else if (body[0] === 0) this.unnamedStatement = body;
    const sql = body.toString('latin1');
    if (!isWhole)
      this.trail.obstacle ??= 'has sent a statement that is too long to be searched for custom parameters';
    this.trail.read(sql, type === REQUEST.parse);
    if (!MAY_CHANGE_SESSION.test(sql)) return;
    this.mayHoldLock ||= TAKES_LOCK.test(sql);
    this.hasWeakenedCommit ||= WEAKENS_COMMIT.test(sql);
  }

  private answered(type: string, body: Buffer): void {
    this.isEndExplained = type === ANSWER.error;
    this.awaitsVerdict = type === ANSWER.authentication && body.readInt32BE() === AUTHENTICATION.saslContinue;
    if (type === ANSWER.copyIn) this.isCopying = true;
    else if (type === ANSWER.parsed) this.unparsed--;
    else if (type === ANSWER.copyBoth) this.isStreaming = true;
    else if (type === ANSWER.complete || type === ANSWER.error) this.commandEnded(type === ANSWER.complete);
    else if (type === ANSWER.ready) {
      this.unanswered--;
      this.isStreaming = false;
      this.isInTransaction = String.fromCharCode(body[0] ?? 0) !== 'I';
      if (this.awaitsAnswer || this.unparsed === 0) return;
      this.unparsed = 0;
      this.trail.parseSkipped();
      this.unnamedStatement = undefined;
    } else if (type === ANSWER.cancelKey) this.cancelKey = body.toString('hex');
    else if (this.awaitsVerdict) this.login.push(body.toString('utf8', 4));
  }

  /** After a failure the server may or may not have read the Sync, and the session counts as busy. */
  private commandEnded(hasSucceeded: boolean): void {
    if (hasSucceeded && this.isCopying && this.hasSyncInCopy) {
      this.unanswered--;
      this.isInRequest ||= this.unanswered === 0;
    }
    this.isCopying = false;
    this.hasSyncInCopy = false;
  }
}
