/** Opens the output of `--audit-log`, and tells of the lines that it loses. */

import type { Log } from '@synod/runtime/log/log.ts';
import { Thinning } from '@synod/runtime/log/thinning.ts';
import type { MetricFamilies } from '@synod/runtime/metrics/families.ts';
import { ConfigurationFault } from '@synod/runtime/start/start-failure.ts';
import { type Audit, auditLine } from '../base/log/audit-entry.ts';
import { AUDIT_WAITING_BYTES_MAX, REFUSAL_LOG_INTERVAL_MS } from '../base/log/limits.ts';
import { DESCRIPTORS, type LineOutput, openLineOutput } from '../base/log/line-output.ts';
import type { MemberConfig } from '../host/member-config.ts';

interface AuditOutput extends LineOutput {
  lostCount(): number;
}

/** By place. An output lasts as long as its process, in which a member may start several times. */
const outputs = new Map<string, AuditOutput>();

/** Undefined: the log is off. */
export function openAudit(
  { name, auditLog }: Pick<MemberConfig, 'name' | 'auditLog'>,
  log: Log,
  metrics: Pick<MetricFamilies, 'counter'>,
): Audit | undefined {
  if (auditLog === undefined) return undefined;
  const output = auditOutput(auditLog, log);
  metrics.counter(
    'synod_audit_lost_lines_total',
    'Lines that the audit log could not write.',
    output.lostCount,
  );
  return (entry) => output.write(auditLine(name, entry));
}

/** @throws ConfigurationFault */
export function auditOutput(place: string, log: Log): AuditOutput {
  try {
    const output = outputs.get(place) ?? openOutput(place, log);
    outputs.set(place, output);
    return output;
  } catch (error) {
    throw new ConfigurationFault(
      `cannot open --audit-log: ${(error as Error).message}. Name a file in a directory that this user may write to`,
    );
  }
}

function openOutput(place: string, log: Log): AuditOutput {
  const warnings = new Thinning({
    intervalMs: REFUSAL_LOG_INTERVAL_MS,
    nowMs: () => performance.now(),
    kindsMax: 1,
  });
  let lost = 0;
  const output = openLineOutput(DESCRIPTORS[place] ?? place, {
    waitingBytesMax: AUDIT_WAITING_BYTES_MAX,
    noticeOf: (lostLines) => `${JSON.stringify({ time: new Date().toISOString(), lostLines })}\n`,
    onLost(count) {
      lost += count;
      if (warnings.admit(place) !== undefined)
        log.error('the audit log loses lines: check that its disk has room, or that its reader keeps up', {
          'audit-log': place,
          'lost-lines': lost,
        });
    },
  });
  return { ...output, lostCount: () => lost };
}
