/** Names the world of a seed as a command and as a link to the playground. The link's parameters are the command's options. */
import { FAULT_KINDS, type FaultKind } from '../faults/fault.ts';
import type { Mutant } from '../members/mutant.ts';
import type { TimingModel } from '../world/world-shape.ts';

export interface SeedReplay {
  /** `raft`, `paxos` or `both`. */
  readonly protocol: string;
  /** Undefined: the world of keys as the first release ran it, which is the only one that the playground shows. */
  readonly world?: string | undefined;
  readonly seed: number;
  readonly members: number | undefined;
  readonly observers?: number | undefined;
  readonly timing: TimingModel | undefined;
  readonly faults: readonly FaultKind[];
  readonly mutant: Mutant | undefined;
  readonly keep: readonly number[] | undefined;
}

/** The default port of `npm run playground`. It lies below those of `npm start`, so that both can run. */
export const PLAYGROUND_PORT = 2370;
/** The version of the format of the playground's links. */
export const PLAYGROUND_LINK_VERSION = 1;

export function replayCommand(replay: SeedReplay): string {
  const options = optionsOf(replay).map(([name, value]) => `--${name} ${value}`);
  return `npm run sim -- ${options.join(' ')}`;
}

/** The part of the link that follows the playground's address. */
export function replayFragment(replay: SeedReplay): string {
  const parameters = optionsOf(replay).map(([name, value]) => `${name}=${value}`);
  return `#/seed?v=${PLAYGROUND_LINK_VERSION}&${parameters.join('&')}`;
}

function optionsOf({ world, protocol, seed, members, observers, timing, faults, mutant, keep }: SeedReplay) {
  const options = {
    world,
    protocol,
    seed,
    members,
    observers,
    timing,
    faults: faults.length < FAULT_KINDS.length ? listOf(faults) : undefined,
    mutant: mutant?.name,
    keep: keep === undefined ? undefined : listOf(keep),
  };
  return Object.entries(options).filter(([, value]) => value !== undefined);
}

function listOf(items: readonly (string | number)[]): string {
  return items.length === 0 ? 'none' : items.join(',');
}
