/** One S3 request from its head to its answer: web page, signature, operation, rights. */

import { randomUUID } from 'node:crypto';
import { FileRefusal } from '@synod/coordination/files/model/file-refusal.ts';
import { STS_ACTION } from '../../../services/access-keys/caller-identity.ts';
import { ATTRIBUTE } from '../exchange/attribute-names.ts';
import { requirePresent } from '../exchange/bucket-view.ts';
import type { Door, DoorExchange } from '../exchange/door-exchange.ts';
import { DoorRefusal } from '../exchange/door-refusal.ts';
import { parseXml } from '../exchange/xml-reader.ts';
import { toXml, XML_DECLARATION, XML_HEADERS } from '../exchange/xml-writer.ts';
import { ENCRYPTION_HEADER, settleEncryption } from './operations/encryption.ts';
import { postObject } from './operations/form-uploads.ts';
import { answerProbe } from './operations/health-probes.ts';
import { answerOtherService } from './operations/other-services.ts';
import { answerPublicly } from './operations/public-reads.ts';
import { findOperation, operationOf } from './operations/routing.ts';
import type { S3Parts } from './operations/s3-call.ts';
import { corsHeaders, readCorsRules } from './rules/cors-rules.ts';
import { policyActionsOf } from './rules/policy-actions.ts';
import { errorElements } from './wire/error-elements.ts';
import { refuseUnsupportedHeaders } from './wire/object-headers.ts';
import { S3Error, s3ErrorOf } from './wire/s3-error.ts';
import { S3Request } from './wire/s3-request.ts';
import { S3Signers } from './wire/s3-signer.ts';

const REQUEST_ID = 'x-amz-request-id';
/** Clients show it beside the id of the request. */
const HOST_ID = 'x-amz-id-2';

export class S3Door implements Door {
  readonly name = 's3';
  private readonly parts: S3Parts;
  private readonly signers: S3Signers;
  /** For the elements of errors. */
  private readonly requests = new WeakMap<DoorExchange, S3Request>();

  constructor(parts: S3Parts) {
    this.parts = parts;
    this.signers = new S3Signers(parts.admission, parts.settings.passphrases);
  }

  async answer(exchange: DoorExchange): Promise<void> {
    const id = randomUUID();
    // Without Vary, a browser would reuse the answer to an image tag for a script's request.
    exchange.response.setHeader(REQUEST_ID, id).setHeader(HOST_ID, id).setHeader('vary', 'Origin');
    const request = new S3Request(exchange, this.parts.settings.domains);
    this.requests.set(exchange, request);
    if (request.method === 'OPTIONS') return await this.answerPreflight(request);
    if (await answerProbe(this.parts, request)) return;
    if (await answerOtherService(this.parts, request, this.signers)) return;
    const isPageInvited = await this.invitePage(request, request.method, []);
    if (request.isForm)
      return await postObject(this.parts, request, (fields) =>
        this.signers.findOfForm(request, fields, isPageInvited),
      );
    try {
      await this.answerSigned(request, isPageInvited);
    } catch (error) {
      const isDenied = error instanceof DoorRefusal && error.code === 'denied';
      if (!isDenied || !(await answerPublicly(this.parts, request))) throw error;
    }
  }

  private async answerSigned(request: S3Request, isPageInvited: boolean): Promise<void> {
    const { exchange } = request;
    const signer = await this.signers.find(request, isPageInvited);
    exchange.user = signer.visitor.user;
    const operation = operationOf(request);
    exchange.operation = operation.name;
    await exchange.firstTurn();
    if (!operation.readsPast) requirePresent(request.place);
    if (operation.right !== 'own') await signer.visitor.require(operation.right, request.place);
    await this.parts.tls.require(exchange, policyActionsOf(operation.name, request));
    refuseUnsupportedHeaders(request);
    settleEncryption(this.parts, request);
    const files = exchange.paced(this.parts.files);
    await operation.run({ ...this.parts, files, ...signer, request, exchange, place: request.place });
  }

  describe(exchange: DoorExchange): ReturnType<Door['describe']> {
    const request = this.requests.get(exchange);
    if (request === undefined) return { action: exchange.method, target: {}, hasCredentials: false };
    const { bucketName: bucket, place, headers } = request;
    const action = (exchange.operation !== STS_ACTION && findOperation(request)?.name) || exchange.operation;
    const source = headers.get(action === 'RenameObject' ? 'x-amz-rename-source' : 'x-amz-copy-source');
    return {
      action,
      target: {
        bucket,
        key: place.key,
        versionId: request.parameter('versionId'),
        from: source?.split('?')[0],
      },
      hasCredentials: request.isSigned,
    };
  }

  refuse(exchange: DoorExchange, thrown: unknown): void {
    const { status } = s3ErrorOf(thrown);
    if (!exchange.response.headersSent) exchange.response.removeHeader(ENCRYPTION_HEADER);
    const fields = {
      ...errorElements(thrown, this.requests.get(exchange)),
      Resource: exchange.sentPath,
      RequestId: String(exchange.response.getHeader(REQUEST_ID)),
      HostId: String(exchange.response.getHeader(HOST_ID)),
    };
    exchange.send(
      status,
      { ...XML_HEADERS, 'retry-after': status === 503 ? '1' : undefined },
      XML_DECLARATION + toXml({ Error: fields }),
    );
  }

  private async answerPreflight(request: S3Request): Promise<void> {
    const { exchange, headers } = request;
    exchange.operation = 'Preflight';
    const method = headers.get('access-control-request-method');
    if (method === undefined || !headers.has('origin'))
      throw new S3Error('InvalidRequest', 'OPTIONS needs Origin and Access-Control-Request-Method.');
    const names =
      headers
        .get('access-control-request-headers')
        ?.toLowerCase()
        .match(/[^\s,]+/g) ?? [];
    if (!(await this.invitePage(request, method, names)))
      throw new S3Error(
        'AccessForbidden',
        'No CORS rule of the bucket allows this origin, method and headers. See PutBucketCors.',
      );
    exchange.send(200, { vary: 'Origin, Access-Control-Request-Method, Access-Control-Request-Headers' });
  }

  /** If a rule of the bucket allows the request, sets the headers that say so. */
  private async invitePage(request: S3Request, method: string, headers: readonly string[]): Promise<boolean> {
    const origin = request.headers.get('origin');
    if (origin === undefined) return false;
    const bucket = await this.parts.files.ask('bucket', request.place).catch((error) => {
      if (!(error instanceof FileRefusal && error.code === 'noSuchBucket')) throw error;
    });
    const text = bucket?.attributes[ATTRIBUTE.cors];
    if (text === undefined) return false;
    const allowed = corsHeaders(readCorsRules(parseXml(text)), {
      origin,
      method,
      headers,
    });
    if (allowed !== undefined) request.exchange.response.setHeaders(allowed);
    return allowed !== undefined;
  }
}
