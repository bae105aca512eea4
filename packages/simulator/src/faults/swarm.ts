/**
 * Draws the faults of one world. Each seed gets its own subset of kinds (swarm testing), because some faults hide others. Then
 * the time and strength of each fault are drawn, within the bounds of the timing model.
 */
import type { SeededRandom } from '../random/seeded-random.ts';
import { CALM_NETWORK, type NetworkConditions } from '../world/network.ts';
import type { WorldShape } from '../world/world-shape.ts';
import {
  type CutShape,
  FAULT_KINDS,
  type Fault,
  type FaultAction,
  type FaultKind,
  PARTIAL_LINK_KINDS,
  SLOWING_KINDS,
  type Target,
} from './fault.ts';

/** The kinds that a synchronous world may have. Members and disks may fail, but delays and clocks keep their bounds. */
const SYNCHRONOUS_KINDS: ReadonlySet<FaultKind> = new Set([
  'crash',
  'crashAll',
  'failSync',
  'fullDisk',
  'rot',
  'misdirect',
  'wipe',
  'transfer',
  'membership',
]);

const CUT_SHAPES: readonly CutShape[] = [
  'isolate',
  'isolate',
  'halves',
  'deaf',
  'mute',
  'bridge',
  'star',
  'chain',
  'graph',
];

/** Faults that slow a world down last long, and have a schedule of their own so that the others strike in the middle of them. */
const SCHEDULES = [
  {
    kinds: FAULT_KINDS.filter((kind) => !SLOWING_KINDS.includes(kind)),
    chance: 0.45,
    gapMinMs: 400,
    gapMaxMs: 6_000,
  },
  { kinds: SLOWING_KINDS, chance: 0.2, gapMinMs: 5_000, gapMaxMs: 30_000 },
  { kinds: PARTIAL_LINK_KINDS, chance: 0.3, gapMinMs: 8_000, gapMaxMs: 30_000 },
];

/** The clock drift that leases must tolerate. */
export const CLOCK_DRIFT_MAX = 0.05;

export function drawFaults(
  random: SeededRandom,
  shape: WorldShape,
  allowed: readonly FaultKind[],
): readonly Fault[] {
  const possible = allowed.filter((kind) => shape.timing !== 'synchronous' || SYNCHRONOUS_KINDS.has(kind));
  const drawn: Fault[] = [];
  for (const { kinds, chance, gapMinMs, gapMaxMs } of SCHEDULES) {
    // Drawn for every kind, so that allowing or forbidding one kind does not change the others.
    const chosen = kinds.filter(() => random.chance(chance)).filter((kind) => possible.includes(kind));
    const meanGapMs = random.skewed(gapMinMs, gapMaxMs);
    if (chosen.length === 0) continue;
    for (
      let atMs = random.between(500, 4_000);
      atMs < shape.faultsMs;
      atMs += random.between(0, 2 * meanGapMs)
    )
      drawn.push({ number: drawn.length + 1, atMs, action: drawAction(random, shape, random.pick(chosen)) });
  }
  return drawn.sort((a, b) => a.atMs - b.atMs);
}

/** These strike the whole network, or have no meaning for an observer. */
const NOT_OF_OBSERVERS: readonly FaultKind[] = ['network', 'lossyTcp', 'transfer', 'membership'];

/** Adds a second swarm, for the observers. */
export function withFaultsOfObservers(
  faults: readonly Fault[],
  ...draw: Parameters<typeof drawFaults>
): Fault[] {
  const more = drawFaults(...draw)
    .filter(({ action }) => !NOT_OF_OBSERVERS.includes(action.kind))
    .map((fault, at) => ({ ...fault, number: faults.length + at + 1, isOfObservers: true }));
  return [...faults, ...more].sort((a, b) => a.atMs - b.atMs);
}

function drawAction(random: SeededRandom, shape: WorldShape, kind: FaultKind): FaultAction {
  const target: Target = random.chance(0.45) ? 'leader' : random.below(shape.members);
  const electionMs = shape.tickMs * shape.electionTimeoutTicks;
  const forMs = random.skewed(50, 8 * electionMs);
  const power = random.chance(0.7) ? { survival: random.pick([0, 0, 0.5, 0.9, 1]) } : undefined;
  const targetOrAll = (): Target | 'all' => (random.chance(0.5) ? 'all' : target);
  switch (kind) {
    case 'crash':
      return { kind, target, power, downMs: random.skewed(10, 6 * electionMs) };
    case 'crashAll':
      return { kind, power, downMs: random.skewed(10, 2 * electionMs) };
    case 'pause':
      return { kind, target, forMs: random.skewed(20, 5 * electionMs) };
    case 'slow':
      return { kind, target, forMs, pauseMs: random.between(5, 400) };
    case 'cut':
      return { kind, target, shape: random.pick(CUT_SHAPES), bits: random.below(2 ** 30), forMs };
    case 'clog':
      return { kind, from: random.below(shape.members), to: random.below(shape.members), forMs };
    case 'network':
      return { kind, conditions: drawConditions(random, shape), forMs };
    case 'thinLinks':
      return { kind, target: targetOrAll(), bytesPerSecond: random.skewed(2_000, 200_000), forMs: 4 * forMs };
    case 'longLinks':
      return { kind, target: targetOrAll(), lagMs: random.skewed(20, electionMs), forMs: 4 * forMs };
    case 'largePackets':
      return { kind, target, forMs: 4 * forMs };
    case 'connection':
      return {
        kind,
        target,
        link: random.pick(['beat', 'prompt', 'bulk', 'data1', 'data2']),
        forMs: 4 * forMs,
      };
    case 'lossyTcp':
      return { kind, probability: random.skewed(0.01, 0.3), forMs: 4 * forMs };
    case 'thinDisk':
      return {
        kind,
        target: targetOrAll(),
        bytesPerSecond: random.skewed(10_000, 500_000),
        forMs: 4 * forMs,
      };
    case 'clockRate':
      return { kind, target, rate: 1 + random.between(-CLOCK_DRIFT_MAX, CLOCK_DRIFT_MAX), forMs: 4 * forMs };
    case 'clockJump':
      return { kind, target, byMs: random.skewed(1, 3 * electionMs) };
    case 'slowDisk':
      return { kind, target, factor: random.skewed(2, 1_000), forMs };
    case 'fullDisk':
      return { kind, target, forMs };
    case 'transfer':
      return { kind, to: random.below(shape.members) };
    case 'membership':
      return { kind, voterBits: random.below(2 ** 12), learnerBits: random.below(2 ** 12) };
    default:
      return { kind, target };
  }
}

function drawConditions(random: SeededRandom, shape: WorldShape): NetworkConditions {
  const sometimes = (value: number): number => (random.chance(0.5) ? value : 0);
  const delayMaxMs = random.skewed(2, shape.timing === 'asynchronous' ? 1_500 : 150);
  return {
    delayMinMs: CALM_NETWORK.delayMinMs,
    delayMaxMs,
    lateProbability: sometimes(random.skewed(0, 0.2)),
    lateMaxMs: random.between(delayMaxMs, shape.timing === 'asynchronous' ? 20_000 : 2_000),
    lossProbability: sometimes(random.skewed(0, 0.4)),
    segmentLossProbability: 0,
    duplicateProbability: sometimes(random.skewed(0, 0.3)),
    reorderProbability: sometimes(random.next()),
    replayProbability: sometimes(random.skewed(0, 0.2)),
  };
}
