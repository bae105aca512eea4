/**
 * The course of every import. A comparison mends what differs, so the target is verified once a comparison has nothing to mend.
 * To follow a source, only its changes are copied between the first comparison and the last ones.
 */
import { crc32 } from 'node:zlib';
import { sleep } from '@synod/runtime/time/waiting.ts';
import { CommandFailure } from '../../../terminal/commands/command-failure.ts';
import { EXIT_FAILED, EXIT_INTERRUPTED, EXIT_OK } from '../../../terminal/process/exit-codes.ts';
import { ProgressLine } from '../../../terminal/process/progress-line.ts';
import { sayOnStderr } from '../../../terminal/process/say-on-stderr.ts';
import { stopAsked } from '../../../terminal/process/stop-asked.ts';
import { Findings } from './findings.ts';
import type { ImportOptions } from './import-options.ts';

/** The part of an import that knows the protocols. After a method has failed, `compare` may be called again. */
export interface Copy {
  /** Compares everything, and mends what it may. */
  compare(findings: Findings, onProgress: (text: () => string) => void): Promise<void>;
  /** Copies what has changed since the last call or comparison. */
  catchUp(findings: Findings): Promise<void>;
  /** Called once at the end, also after a failure. */
  finish(isEqual: boolean): Promise<void>;
}

export interface ImportRun extends ImportOptions {
  /** Ends the following. Default: a signal to the process. */
  readonly stop?: AbortSignal;
}

/** A source that still differs after so many has writers. */
const COMPARISONS_MAX = 3;
const CATCH_UP_INTERVAL_MS = 500;

/** The number by which a target remembers what it has from this address. */
export function sourceNumberOf(address: string): number {
  return crc32(address);
}

/** `open` and the copy's methods reject with an error whose message is for the user. @returns the exit code */
export async function runImport(command: string, run: ImportRun, open: () => Copy): Promise<number> {
  const report = new ImportReport(command);
  try {
    const copy = open();
    const findings = await makeEqual(copy, run, report).catch(async (error: unknown) => {
      // The first error is the one to report.
      await copy.finish(false).catch(() => {});
      throw error;
    });
    await copy.finish(findings.isEqual);
    for (const line of findings.notes) report.say(line);
    for (const line of findings.faults) report.complain(line);
    report.say(
      findings.isEqual ? 'verified: the target is as the source' : 'the target is NOT as the source',
    );
    return findings.isEqual ? EXIT_OK : EXIT_FAILED;
  } catch (error) {
    report.complain((error as Error).message);
    return error instanceof CommandFailure ? error.exitCode : EXIT_FAILED;
  }
}

async function makeEqual(copy: Copy, run: ImportRun, report: ImportReport): Promise<Findings> {
  let mendedCount = 0;
  const step = async (method: 'compare' | 'catchUp'): Promise<Findings> => {
    const findings = new Findings(run);
    await copy[method](findings, (text) => report.progress.show(text));
    mendedCount += findings.mendedCount;
    return findings;
  };
  const stop = run.follow === true ? (run.stop ?? stopSignal()) : undefined;
  let findings = await step('compare');
  if (stop !== undefined) {
    for (const line of findings.lasting) report.complain(line);
    await follow(step, stop, report);
    findings = await step('compare');
  }
  for (let count = 1; findings.mendedCount > 0 && count < COMPARISONS_MAX; count++)
    findings = await step('compare');
  report.say(`copied ${mendedCount} changes`);
  return findings;
}

/** Outlasts a restart of either side. Changes may have been missed then, so everything is compared again. */
async function follow(
  step: (method: 'compare' | 'catchUp') => Promise<Findings>,
  stop: AbortSignal,
  report: ImportReport,
): Promise<void> {
  let trouble: string | undefined;
  let isBehind = true;
  for (let isLast = false; !isLast; ) {
    isLast = stop.aborted;
    try {
      const { mendedCount } = await step(trouble === undefined ? 'catchUp' : 'compare');
      if (trouble === undefined && isBehind && !isLast) {
        report.say('following the source: stop its writers, then press Ctrl-C');
        isBehind = false;
      }
      trouble = undefined;
      report.progress.show(() => `${mendedCount} changes in the last round`);
    } catch (error) {
      const { message } = error as Error;
      if (message !== trouble) report.complain(`tries again, because ${message}`);
      trouble = message;
      isBehind = true;
    }
    await sleep(CATCH_UP_INTERVAL_MS, stop);
  }
}

function stopSignal(): AbortSignal {
  const stop = new AbortController();
  void stopAsked({ onFirst: () => stop.abort(), onSecond: () => process.exit(EXIT_INTERRUPTED) });
  return stop.signal;
}

class ImportReport {
  readonly progress = new ProgressLine({ quiet: false });
  private readonly command: string;

  constructor(command: string) {
    this.command = command;
  }

  say(line: string): void {
    this.progress.clear();
    process.stdout.write(`${line}\n`);
  }

  complain(line: string): void {
    this.progress.clear();
    sayOnStderr(`synod ${this.command}: ${line}`);
  }
}
