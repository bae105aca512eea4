/** The line of one request in the audit log. */
import {
  type Audit,
  type AuditEntry,
  namesIn,
  outcomeOfHttp,
  SIGN_IN,
} from '../../../base/log/audit-entry.ts';
import { QUEUE_AUDIT_RULES } from '../model/audit-rules.ts';
import type { SqsError, SqsErrorName } from '../model/sqs-error.ts';
import type { WireForm } from './wire-form.ts';

const { reads, fields, wasIdle } = QUEUE_AUDIT_RULES;
const BAD_SIGNATURES: readonly SqsErrorName[] = [
  'InvalidSecurity',
  'InvalidClientTokenId',
  'RequestExpired',
  'SignatureDoesNotMatch',
];

export class AuditedAction {
  private readonly audit: Audit;
  private readonly address: string | undefined;
  /** Undefined for a read, and before the signature has passed. */
  private change: Pick<AuditEntry, 'user' | 'action' | 'target'> | undefined;

  constructor(audit: Audit, address: string | undefined) {
    this.audit = audit;
    this.address = address;
  }

  asked(user: string | undefined, action: string, input: object): void {
    if (!reads.test(action)) this.change = { user, action, target: namesIn(input, fields) };
  }

  answered({ service: protocol }: WireForm, output: object | undefined): void {
    const { change, address } = this;
    if (change !== undefined && !wasIdle(change.action, () => output))
      this.audit({ ...change, address, protocol, outcome: 'ok' });
  }

  failed({ service: protocol }: WireForm, { name: code, status }: SqsError): void {
    const { change, address } = this;
    if (change !== undefined) this.audit({ ...change, address, protocol, ...outcomeOfHttp(status), code });
    else if (BAD_SIGNATURES.includes(code))
      this.audit({ address, protocol, action: SIGN_IN, outcome: 'denied', code });
  }
}
