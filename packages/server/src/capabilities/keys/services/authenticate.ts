/**
 * etcdserverpb.Auth/Authenticate: exchanges a name and a password for a token. The password is compared outside of the log. If
 * the user is signed out before the token is issued, it is compared again (A7).
 */

import type { Message } from '@synod/client/etcd-messages.ts';
import { RPC } from '@synod/client/rpc.ts';
import { LOCAL_SIGN_IN_HEADER } from '@synod/client/sign-in.ts';
import { authModule } from '@synod/coordination/auth/auth-module.ts';
import type { AuthKnown, ServiceFailure } from '@synod/coordination/service/service-api.ts';
import type { Work } from '../../../base/admission/work.ts';
import type { PasswordHasher } from '../../../base/passwords/password-hasher.ts';
import type { TokenIssue, Tokens } from '../../../host/tokens/tokens.ts';
import { type EtcdContext, requiresLeader } from '../calls/etcd-context.ts';
import { AUTHENTICATION_TRIES_MAX } from '../calls/limits.ts';
import type { UnaryCall } from '../calls/rpc.ts';

type AuthenticateRequest = Message<'etcdserverpb.AuthenticateRequest'>;

export interface AuthenticationParts {
  readonly context: EtcdContext;
  readonly passwords: PasswordHasher;
  readonly tokens: Tokens;
}

export class Authentication {
  private readonly parts: AuthenticationParts;
  private readonly call: UnaryCall;
  private readonly work: Work;
  private readonly request: AuthenticateRequest;
  /** No leader is known, so the client gets a local token (A16). */
  private readonly isLocal: boolean;
  private tries = 0;

  private constructor(parts: AuthenticationParts, call: UnaryCall, work: Work, request: AuthenticateRequest) {
    this.work = work;
    this.parts = parts;
    this.call = call;
    this.request = request;
    const { service, options } = parts.context;
    this.isLocal =
      call.metadata(LOCAL_SIGN_IN_HEADER) === 'true'
        ? !service.hasLeader
        : options.isObserver === true && service.isCutOff && !requiresLeader(call);
  }

  static begin(parts: AuthenticationParts, call: UnaryCall, work: Work): void {
    const request = parts.context.decode(call, RPC.authenticate.request.decode);
    if (request === undefined) return;
    const authentication = new Authentication(parts, call, work, request);
    if (authentication.isLocal || !parts.context.refuses(call, false)) authentication.attempt();
  }

  private attempt(): void {
    const { context } = this.parts;
    this.tries++;
    const complete = (result: AuthKnown | ServiceFailure): void => {
      if (result.kind === 'serviceFailure') context.failWith(this.call, result);
      else if (!result.facts.isEnabled) context.fail(this.call, 'authNotEnabled');
      else this.comparePassword(result.facts);
    };
    if (this.isLocal)
      context.service.ask(authModule, false, (facts): AuthKnown => ({ kind: 'authKnown', facts }), {
        complete,
      });
    else context.service.auth({ complete });
  }

  private comparePassword(facts: AuthKnown['facts']): void {
    const { context, passwords } = this.parts;
    const { revision } = facts;
    const { name, password } = this.request;
    const account = facts.user(name);
    if (
      account !== undefined &&
      account.passwordHash === undefined &&
      !passwords.isLoginSecret(name, password)
    ) {
      context.fail(this.call, 'userHasNoPassword');
      return;
    }
    void passwords
      .verify(
        { user: name, password, address: this.call.peerAddress, isGone: () => this.work.isOver },
        account?.passwordHash,
      )
      .then((matches) => {
        if (matches === undefined) context.fail(this.call, 'tooManyRequests');
        else if (matches) this.work.run(() => this.issueToken(facts, revision));
        else context.fail(this.call, 'authenticationFailed');
      });
  }

  /** `checkedAt`: the auth revision at which the password was right. */
  private issueToken(facts: AuthKnown['facts'], checkedAt: number): void {
    const { context, tokens } = this.parts;
    const { name } = this.request;
    if (facts.rights.isOutdated({ kind: 'user', name, authRevision: checkedAt })) this.attemptAgain();
    else if (this.isLocal)
      this.issued({ kind: 'issued', token: context.localTokens.issue(name, facts.revision) });
    else
      tokens.issue(name, facts.revision, (issue) => {
        const isOld = issue.kind === 'failure' && issue.reason.code === 'authRevisionOld';
        if (isOld) this.work.run(() => this.issueToken(facts, checkedAt));
        else this.issued(issue);
      });
  }

  private issued(issue: TokenIssue): void {
    const { context } = this.parts;
    if (issue.kind === 'issued') {
      context.writeHeader(context.service.revision);
      RPC.authenticate.response.encode(context.writer, { token: issue.token });
      this.call.respond(context.writer.finish());
    } else if (issue.kind === 'cannotSign') context.fail(this.call, 'tokenCannotBeSigned');
    else context.failWith(this.call, issue);
  }

  private attemptAgain(): void {
    if (this.tries < AUTHENTICATION_TRIES_MAX) this.attempt();
    else this.parts.context.fail(this.call, 'authRevisionOld');
  }
}
