/** The outputs of checks: their length, and how often a new one is worth an entry in the log. */
import type { CatalogueCheck } from '@synod/coordination';
import { UNCHECKED } from '@synod/coordination/catalogue/check-texts.ts';

/** A whole output, with the target or error in front of the page. */
export const WHOLE_OUTPUT_BYTES_MAX = 8_192;
/** How often the output of a check is written while its status stays the same. */
const OUTPUT_INTERVAL_MS = 5 * 60 * 1000;
/** Checks whose last output is remembered. Past it, the oldest may be written once more. */
const CHECKS_REMEMBERED_MAX = 100_000;

export function limitedOutput(output: string, bytesMax: number): string {
  const bytes = Buffer.from(output);
  if (bytes.length <= bytesMax) return output;
  return `${bytes.subarray(0, bytesMax).toString()} ... (captured ${bytesMax} of ${bytes.length} bytes)`;
}

/**
 * Outputs often differ at every run, by a time or a load. So after a change of the status one new output is written at once, and then
 * one every few minutes.
 */
export class OutputPace {
  private readonly nowMs: () => number;
  /** By check: its status when an output was written last, and when that was. */
  private readonly written = new Map<string, { readonly status: string; readonly atMs: number }>();

  constructor(nowMs: () => number) {
    this.nowMs = nowMs;
  }

  /** Whether to write an output for a check whose status stays the same. */
  mayTell(check: CatalogueCheck, output: string): boolean {
    if (check.output === output) return false;
    if (check.output === UNCHECKED.output) return true;
    const key = `${check.node}\0${check.id}`;
    const last = this.written.get(key);
    const nowMs = this.nowMs();
    if (last?.status === check.status && nowMs - last.atMs < OUTPUT_INTERVAL_MS) return false;
    this.written.delete(key);
    this.written.set(key, { status: check.status, atMs: nowMs });
    if (this.written.size > CHECKS_REMEMBERED_MAX) this.written.delete(this.written.keys().next().value!);
    return true;
  }
}
