/**
 * Counts how long this member has run its release while the cluster version is lower. It counts running time, so neither a wrong clock
 * nor an outage shortens the trial.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { CoordinationMachine } from '@synod/coordination';
import { FIRST_VERSION } from '@synod/coordination/versions/versions-module.ts';
import { replaceFile } from '@synod/network/files/durable-files.ts';
import { releaseVersion } from '../base/release/release-version.ts';
import type { MemberConfig } from '../host/member-config.ts';

interface TrialRecord {
  readonly release: string;
  /** The start that wrote the record. If the state knows a later one, another release has run since. */
  readonly life: number;
  readonly ranMs: number;
  /** The member has run no other release. */
  readonly isNew: boolean;
}

type TrialMachine = Pick<CoordinationMachine, 'clusterVersion' | 'modules' | 'latestIncarnation'>;

const FILE = 'trial.json';
const SAVE_MS = 10 * 60_000;

export class ReleaseTrial {
  /** Resolves when no write is under way. */
  saved = Promise.resolve();
  private readonly path: string;
  private readonly lengthMs: number;
  private readonly machine: TrialMachine;
  private readonly before: Omit<TrialRecord, 'life'>;
  /** Defined once the member serves. */
  private running: { readonly life: number; readonly sinceMs: number } | undefined;
  private savedMs = Number.NEGATIVE_INFINITY;

  constructor(
    config: Pick<MemberConfig, 'dataDirectory' | 'upgradeTrialMs'>,
    machine: TrialMachine,
    id: string,
  ) {
    this.path = join(config.dataDirectory, FILE);
    this.lengthMs = config.upgradeTrialMs;
    this.machine = machine;
    const [record, release, lastLife] = [
      recordIn(this.path),
      releaseVersion(),
      machine.latestIncarnation(id),
    ];
    const continues = record?.release === release && (lastLife ?? 0) <= record.life;
    this.before = continues ? record : { release, ranMs: 0, isNew: lastLife === undefined };
  }

  /** A new cluster has no release to go back to. */
  get leftMs(): number {
    const isNewCluster = this.before.isNew && this.machine.clusterVersion === FIRST_VERSION;
    return isNewCluster ? 0 : Math.max(0, this.lengthMs - this.ranMs);
  }

  /** The member serves, so the state knows this life. */
  begin(life: number): void {
    this.running = { life, sinceMs: performance.now() };
  }

  tick(): void {
    if (performance.now() - this.savedMs >= SAVE_MS) this.save();
  }

  save(): void {
    const { running, machine, before, ranMs, path } = this;
    if (running === undefined || machine.clusterVersion === machine.modules.version) return;
    this.savedMs = performance.now();
    const text = JSON.stringify({ version: 1, ...before, life: running.life, ranMs });
    // A failure only makes the trial longer.
    this.saved = this.saved.then(() => replaceFile(path, text)).catch(() => {});
  }

  private get ranMs(): number {
    return this.before.ranMs + (this.running ? Math.round(performance.now() - this.running.sinceMs) : 0);
  }
}

/** Undefined if the file is missing or damaged. It must not stop a start. */
function recordIn(path: string): TrialRecord | undefined {
  try {
    const { version, ...record } = JSON.parse(readFileSync(path, 'utf8'));
    return version === 1 && Number.isFinite(record.ranMs) ? record : undefined;
  } catch {
    return undefined;
  }
}
