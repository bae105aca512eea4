/** The failure of a call, with what a caller needs to decide what to do next. */
import type { GrpcStatus } from '@synod/network/grpc/status.ts';

/**
 * `unreachable`: no endpoint accepted a connection. `unauthenticated`: the server refused the name or password.
 * `call`: the call itself failed or timed out.
 */
export type CallFailureKind = 'unreachable' | 'unauthenticated' | 'call';

export class CallFailure extends Error {
  override readonly name = 'CallFailure';
  readonly kind: CallFailureKind;
  readonly status: GrpcStatus;
  /** No server has processed any attempt of the call, so it can be sent again without being done twice. */
  readonly isUnsent: boolean;
  /** After `permission denied`: who needs which rights for the call. */
  needs: string | undefined = undefined;

  constructor(kind: CallFailureKind, status: GrpcStatus, isUnsent = kind !== 'call') {
    super(status.text);
    this.kind = kind;
    this.status = status;
    this.isUnsent = isUnsent;
  }
}
