/** How a member passes the calls of a backup on to the member that takes it. */

import { question } from '@synod/coordination/control/questions.ts';
import type { CaptureTerms } from './cluster-capture.ts';
import { STEP_MS_MAX } from './limits.ts';

export type SessionCall =
  | ({ readonly action: 'begin' } & CaptureTerms)
  | { readonly action: 'next' | 'renew' | 'end'; readonly session: string; readonly skips?: boolean };

export const SESSION = question<SessionCall, object>('backup-session', STEP_MS_MAX);
