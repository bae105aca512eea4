/** One HTTP request from its head to its answer: body, signature, form, action. */

import { randomUUID } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { TLSSocket } from 'node:tls';
import { answersForAccess, type WebAccess } from '@synod/network/http1/web-access.ts';
import { type Admission, kindsOf } from '../../../base/admission/admission.ts';
import type { Work } from '../../../base/admission/work.ts';
import type { Audit } from '../../../base/log/audit-entry.ts';
import type { BasicHost } from '../../../host/host.ts';
import { holdAnswer } from '../../../host/http/large-answer.ts';
import { type BodyProblem, receiveWholeBody } from '../../../host/http/whole-body.ts';
import { WaitingClient } from '../../../host/own-calls.ts';
import {
  callerIdentity,
  STS_ACTION,
  stsActionIn,
  stsRefusal,
} from '../../../services/access-keys/caller-identity.ts';
import { tlsVersionOf } from '../../../services/access-keys/tls-statements.ts';
import type { ActionCall, QueueMember } from '../actions/action-call.ts';
import { groupsOf } from '../actions/write-costs.ts';
import { REQUEST_BYTES_MAX, TRACE_HEADER_LENGTH_MAX } from '../model/limits.ts';
import { RequestParameters } from '../model/parameters.ts';
import { SqsError } from '../model/sqs-error.ts';
import { exposureOf } from '../model/tls-policy.ts';
import { AuditedAction } from './audited-action.ts';
import { JSON_FORM, TARGET_HEADER } from './json-form.ts';
import type { Signers } from './signers.ts';
import { asksForSns, SNS_FORM } from './sns-form.ts';
import { STS_FORM } from './sts-form.ts';
import type { WireForm } from './wire-form.ts';
import { XML_FORM } from './xml-form.ts';

export interface ServedQueues {
  readonly member: QueueMember;
  readonly signers: Signers;
}

export interface SqsFrontParts {
  /** Waits until the member serves. */
  served(): ServedQueues | Promise<ServedQueues>;
  run(action: string, call: ActionCall): Promise<object | undefined>;
  /** Counts an error, and logs it if it is a bug. */
  failed(error: unknown): SqsError;
}

const KINDS = {
  sqs: kindsOf('sqs', /^ChangeMessageVisibility/),
  sns: kindsOf('sns'),
  sts: kindsOf('sqs'),
} as const;
/** The answer to any other action must be sent, because the action has had its effect. */
const READ = /^(Get|List|Describe|Peek)/;
/**
 * These wait in their client's window. A publish does so once it knows its copies. A receive may last long, and an acknowledgement
 * must not come too late.
 */
const WRITE = /^(Send|Create|Purge|Set|Tag|Untag|Subscribe|Unsubscribe|Delete(Queue|Topic))/;

export class SqsFront {
  private readonly parts: SqsFrontParts;
  private readonly webAccess: WebAccess;
  private readonly audit: Audit | undefined;
  private readonly admission: Admission;

  constructor(
    parts: SqsFrontParts,
    webAccess: WebAccess,
    { audit, admission }: Pick<BasicHost, 'audit' | 'admission'>,
  ) {
    this.admission = admission;
    this.audit = audit;
    this.parts = parts;
    this.webAccess = webAccess;
  }

  async handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const needsCheck = this.webAccess.hosts !== 'any' || request.headers.origin !== undefined;
    if (needsCheck && answersForAccess(this.webAccess, request, response)) return;
    let form = TARGET_HEADER in request.headers ? JSON_FORM : XML_FORM;
    const requestId = randomUUID();
    const client = new WaitingClient();
    response.on('close', () => client.hangUp());
    const send = (status: number, text: string): void => {
      const headers = {
        'content-type': form.contentType,
        'content-length': Buffer.byteLength(text),
        'x-amzn-RequestId': requestId,
      };
      response.writeHead(status, headers).end(text);
    };
    const audited = this.audit && new AuditedAction(this.audit, request.socket.remoteAddress);
    const work = this.admission.overHttp(KINDS.sqs('request'), response);
    try {
      const body = await receiveWholeBody(request, work, {
        bytesMax: REQUEST_BYTES_MAX,
        errorOf: errorOfBody,
      });
      // Checking the signature takes time too. Until then the request counts for its address.
      await work.turn();
      if (form === XML_FORM) {
        // The fields are parsed only after the signature is checked.
        const fields = `${request.url}&${body.toString('latin1')}`;
        const ofSts = stsActionIn(fields);
        if (ofSts !== undefined) form = STS_FORM;
        else if (asksForSns(fields)) form = SNS_FORM;
        // Some of these have no signature.
        if (ofSts !== undefined && ofSts !== STS_ACTION)
          throw new SqsError('InvalidAction', stsRefusal(ofSts));
      }
      const { action, output } = await this.answer(request, body, form, { client, work }, audited).finally(
        work.keepWrite(),
      );
      const text = form.writeAnswer(action, output, requestId);
      if (!holdAnswer(work, response, text.length) && READ.test(action)) throw work.refuse();
      audited?.answered(form, output);
      send(200, text);
    } catch (thrown) {
      const failure = this.parts.failed(thrown);
      const error = form === SNS_FORM ? failure.forTopics() : failure;
      audited?.failed(form, error);
      if (client.isGone) return;
      response.setHeader('x-amzn-query-error', `${error.code};${error.fault}`);
      // The client's next attempt may then reach another member.
      if (error.name === 'ServiceUnavailable') response.setHeader('connection', 'close');
      send(error.status, form.writeError(error, requestId));
    }
  }

  private async answer(
    request: IncomingMessage,
    body: Buffer,
    form: WireForm,
    { client, work }: { readonly client: WaitingClient; readonly work: Work },
    audited: AuditedAction | undefined,
  ): Promise<{ action: string; output: object | undefined }> {
    const { member, signers } = await this.parts.served();
    const { user, sender } = await signers.find(request, body, form.service);
    const { action, input } = form.read(request, body);
    audited?.asked(user, action, input);
    work.identify(user, KINDS[form.service](action));
    await (WRITE.test(action) ? work.writeTurn(body.length, 1, groupsOf(member, input)) : work.turn());
    if (form === STS_FORM) return { action, output: callerIdentity(member.settings.account, user) };
    const { headers } = request;
    const invocation = headers['amz-sdk-invocation-id'] as string | undefined;
    const isSecure = request.socket instanceof TLSSocket || headers['x-forwarded-proto'] === 'https';
    const output = await this.parts.run(action, {
      member,
      user,
      sender,
      exposed: exposureOf({ service: form.service, action, input }, tlsVersionOf(request)),
      input: new RequestParameters(input, action),
      origin: `${isSecure ? 'https' : 'http'}://${headers.host ?? 'localhost'}`,
      invocation,
      mayBeRepeated: invocation !== undefined && !/\battempt=1\b/.test(String(headers['amz-sdk-request'])),
      traceHeader: traceHeaderOf(request),
      client,
      work,
    });
    return { action, output };
  }
}

/** A proxy may have set it, so one that is too long is dropped, and does not fail the send. */
function traceHeaderOf({ headers }: IncomingMessage): string | undefined {
  const text = headers['x-amzn-trace-id']?.toString();
  return text && text.length <= TRACE_HEADER_LENGTH_MAX ? text : undefined;
}

function errorOfBody({ kind, message }: BodyProblem): SqsError {
  return new SqsError(
    kind === 'busy' ? 'RequestThrottled' : 'InvalidParameterValue',
    `The request was refused: ${message}.`,
  );
}
