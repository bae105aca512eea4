/** The calls behind the tables of `synod top`, and behind `synod debug`. */
import { ownService } from '@synod/client/own-calls.ts';
import type { Heaviest } from '@synod/dashboard/glance/heaviest.ts';

export const PROFILE_MS_MAX = 30_000;
/** What a report may take besides its profile. */
export const REPORT_MS_MAX = 25_000;

export interface DebugQuestion {
  /** The id of a member, or of the observer that is asked. */
  readonly member: string;
  /** 0: no profile. */
  readonly profileMs: number;
}

export interface DebugReport {
  /** By name. Each is compressed with gzip, and written in base64. */
  readonly files: Readonly<Record<string, string>>;
  /** Sentences on what is missing or wrong. */
  readonly notes: readonly string[];
}

export const DIAGNOSTIC_CALLS = ownService<{
  heaviest(input: object): Heaviest;
  report(question: DebugQuestion): DebugReport;
}>({
  name: 'diagnostics',
  isLocal: true,
  actions: {
    heaviest: { access: 'root', audit: 'none', waitMs: 5_000 },
    report: { access: 'root', needs: { member: 'text' }, audit: ['member'], isRepeatable: true },
  },
});
