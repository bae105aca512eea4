/** What members ask each other about namespaces. */
import { question } from '@synod/coordination/control/questions.ts';
import type { OldSecret, Revocation } from '../../host/old-secrets.ts';
import { ANSWER_MS } from './limits.ts';
import type { FillPiece } from './namespace-filling.ts';
import type { PortPlace } from './namespace-port.ts';

export const ABOUT_KEPT = question<NamespaceQuestion, NamespaceReport[]>('namespaces', ANSWER_MS);
export const ABOUT_NEW = question<FoundingQuestion, unknown>('new-namespaces', ANSWER_MS);

export type FoundingQuestion =
  /** Opens a port for a moment. Gives why it cannot, or null. */
  | ({ readonly kind: 'holdPort' } & PortPlace)
  | { readonly kind: 'releasePort'; readonly port: number }
  | ({ readonly kind: 'fill' } & FillPiece);

export type NamespaceQuestion =
  | /** Gives a NamespaceReport for each. */ { readonly kind: 'report' }
  /** Gives the group's NamespaceReport if this member has compacted all its history. */
  | { readonly kind: 'compact'; readonly group: string }
  /** Gives a NamespaceReport with `oldSecrets` for each namespace that this member leads, once the revocation is done there. */
  | ({ readonly kind: 'oldSecrets' } & Revocation)
  /** The member stops, and has passed on connections. */
  | { readonly kind: 'dismiss'; readonly member: string };

export interface NamespaceReport {
  readonly group: string;
  /** The member serves all that group 0 asks of it. */
  readonly isReady: boolean;
  readonly port: number;
  readonly rootEdition: number;
  readonly urls: readonly string[];
  readonly portProblem: string | undefined;
  readonly oldSecrets?: readonly OldSecret[];
  /** Undefined: it has no open copy. */
  readonly copy:
    | {
        readonly isAuthEnabled: boolean;
        readonly revision: number;
        readonly usedBytes: number;
        readonly isFull: boolean;
      }
    | undefined;
}
