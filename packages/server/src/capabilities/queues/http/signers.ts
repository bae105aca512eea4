/** Finds out who sends a request. Signatures are checked once the cluster has an access key or authentication. */

import { hash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import type { AccessKeys } from '@synod/coordination/access-keys/access-keys-module.ts';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import { isLocalProgram } from '../../../host/http/local-program.ts';
import { SignatureCheck, type SignatureRefusal } from '../../../services/access-keys/signature-check.ts';
import type { ActionCall } from '../actions/action-call.ts';
import { catchUp } from '../broker/service-calls.ts';
import type { SqsConfig } from '../model/settings.ts';
import { SqsError, type SqsErrorName } from '../model/sqs-error.ts';
import { TARGET_HEADER } from './json-form.ts';
import type { WireForm } from './wire-form.ts';

type Signer = Pick<ActionCall, 'user' | 'sender'>;

const ERROR_NAMES: Readonly<Record<SignatureRefusal['code'], SqsErrorName>> = {
  unsigned: 'InvalidSecurity',
  keyUnknown: 'InvalidClientTokenId',
  expired: 'RequestExpired',
  mismatch: 'SignatureDoesNotMatch',
  sealed: 'ServiceUnavailable',
};

export class Signers {
  private readonly service: CoordinationService;
  private readonly keys: Pick<AccessKeys, 'byId'>;
  private readonly config: SqsConfig;
  private readonly checks: Readonly<Record<WireForm['service'], SignatureCheck>>;

  constructor(service: CoordinationService, keys: Pick<AccessKeys, 'byId'>, config: SqsConfig) {
    this.service = service;
    this.keys = keys;
    this.config = config;
    const parts = { keys, passphrases: config.accessKeyPassphrases, decisiveHeaders: [TARGET_HEADER] };
    this.checks = {
      sqs: new SignatureCheck({ ...parts, service: 'sqs' }),
      sns: new SignatureCheck({ ...parts, service: 'sns' }),
      sts: new SignatureCheck({ ...parts, service: 'sts' }),
    };
  }

  /** Rejects with SqsError. */
  async find(request: IncomingMessage, body: Buffer, service: WireForm['service'] = 'sqs'): Promise<Signer> {
    if (!this.service.authEnabled && this.keys.byId.size === 0) return this.unchecked(request);
    const { method = '', url = '/' } = request;
    const signed = {
      method,
      target: url,
      headers: request.headersDistinct,
      payloadHash: hash('sha256', body),
    };
    let key = this.checks[service].signer(signed, Date.now());
    if ('code' in key && key.code === 'keyUnknown') {
      // Another member may have added it a moment ago.
      await catchUp(this.service);
      key = this.checks[service].signer(signed, Date.now());
    }
    if ('code' in key) throw new SqsError(ERROR_NAMES[key.code], key.message);
    return { user: key.user, sender: key.id };
  }

  private unchecked(request: IncomingMessage): Signer {
    if (this.config.sqs.allowsUnsigned || isLocalProgram(request, 'none'))
      return { user: undefined, sender: request.socket.remoteAddress ?? '127.0.0.1' };
    throw new SqsError(
      'InvalidSecurity',
      'Without access keys, this member serves only programs on its own machine, under the name localhost or a loopback address. Run `synod access-key add USER`, or start it with --sqs-allow-unsigned.',
    );
  }
}
