/** Faults as data, so that a schedule of them can be printed, shortened and replayed. */
import type { LinkKind } from '@synod/consensus';
import type { NetworkConditions } from '../world/network.ts';

/** The member at a place, or the leader at the moment of the fault. */
export type Target = number | 'leader';

export type CutShape =
  /** The target has no links. */
  | 'isolate'
  /** The members are divided into two halves. */
  | 'halves'
  /** The target receives nothing. */
  | 'deaf'
  /** Nothing from the target arrives. */
  | 'mute'
  /** Two halves, both linked to the target. */
  | 'bridge'
  /** All members are linked to the target only. */
  | 'star'
  /** Each member is linked to its neighbours only. */
  | 'chain'
  /** Any directed graph: a set bit cuts its link. */
  | 'graph';

export type FaultAction =
  | {
      readonly kind: 'crash';
      readonly target: Target;
      readonly power: PowerCut | undefined;
      readonly downMs: number;
    }
  | { readonly kind: 'crashAll'; readonly power: PowerCut | undefined; readonly downMs: number }
  | { readonly kind: 'pause'; readonly target: Target; readonly forMs: number }
  /** Many short pauses. */
  | { readonly kind: 'slow'; readonly target: Target; readonly forMs: number; readonly pauseMs: number }
  | {
      readonly kind: 'cut';
      readonly shape: CutShape;
      readonly target: Target;
      readonly bits: number;
      readonly forMs: number;
    }
  | { readonly kind: 'clog'; readonly from: number; readonly to: number; readonly forMs: number }
  | { readonly kind: 'network'; readonly conditions: NetworkConditions; readonly forMs: number }
  /** These two strike the links of the target, or all links. */
  | {
      readonly kind: 'thinLinks';
      readonly target: Target | 'all';
      readonly bytesPerSecond: number;
      readonly forMs: number;
    }
  | {
      readonly kind: 'longLinks';
      readonly target: Target | 'all';
      readonly lagMs: number;
      readonly forMs: number;
    }
  /** The target's machine drops the large packets that it sends, as with a wrong MTU. */
  | { readonly kind: 'largePackets'; readonly target: Target; readonly forMs: number }
  /** One kind of connection from the target carries nothing, while the others work. */
  | { readonly kind: 'connection'; readonly target: Target; readonly link: LinkKind; readonly forMs: number }
  /** All links lose segments, which TCP sends again. */
  | { readonly kind: 'lossyTcp'; readonly probability: number; readonly forMs: number }
  /** A sync takes the longer the more was written. */
  | {
      readonly kind: 'thinDisk';
      readonly target: Target | 'all';
      readonly bytesPerSecond: number;
      readonly forMs: number;
    }
  | { readonly kind: 'clockRate'; readonly target: Target; readonly rate: number; readonly forMs: number }
  | { readonly kind: 'clockJump'; readonly target: Target; readonly byMs: number }
  | { readonly kind: 'slowDisk'; readonly target: Target; readonly factor: number; readonly forMs: number }
  | { readonly kind: 'failSync'; readonly target: Target }
  | { readonly kind: 'fullDisk'; readonly target: Target; readonly forMs: number }
  | { readonly kind: 'rot'; readonly target: Target }
  | { readonly kind: 'misdirect'; readonly target: Target }
  | { readonly kind: 'wipe'; readonly target: Target }
  | { readonly kind: 'transfer'; readonly to: number }
  /** Bit i stands for the member at place i. */
  | { readonly kind: 'membership'; readonly voterBits: number; readonly learnerBits: number };

export interface PowerCut {
  /** The probability with which each unsynced sector survives. */
  readonly survival: number;
}

export type FaultKind = FaultAction['kind'];

/** Faults that only make things slow. */
export const SLOWING_KINDS: readonly FaultKind[] = ['thinLinks', 'longLinks', 'lossyTcp', 'thinDisk'];

/** Faults that let heartbeats pass. They strike only in worlds that name them. */
export const PARTIAL_LINK_KINDS: readonly FaultKind[] = ['largePackets', 'connection'];

/** The default. */
export const FAULT_KINDS: readonly FaultKind[] = [
  'crash',
  'crashAll',
  'pause',
  'slow',
  'cut',
  'clog',
  'network',
  'clockRate',
  'clockJump',
  'slowDisk',
  'failSync',
  'fullDisk',
  'rot',
  'misdirect',
  'wipe',
  'transfer',
  'membership',
  ...SLOWING_KINDS,
];

export interface Fault {
  /** Its number in the schedule that the seed draws. `--keep` names faults by it. */
  readonly number: number;
  readonly atMs: number;
  readonly action: FaultAction;
  /** It strikes observers instead of its target. */
  readonly isOfObservers?: boolean;
}

/** Describes the fault in one line. */
export function describeFault({ number, atMs, action, isOfObservers }: Fault): string {
  const { kind, ...facts } = action;
  const words = Object.entries(facts).map(([name, value]) => `${name} ${describeValue(value)}`);
  return `#${number} at ${(atMs / 1000).toFixed(3)} s: ${isOfObservers ? 'among observers, ' : ''}${kind} ${words.join(', ')}`;
}

function describeValue(value: unknown): string {
  if (value === undefined) return 'no';
  if (typeof value === 'number') return Number.isInteger(value) ? String(value) : value.toFixed(3);
  if (typeof value !== 'object' || value === null) return String(value);
  return Object.entries(value)
    .filter(([, inner]) => inner !== 0)
    .map(([name, inner]) => `${name}=${describeValue(inner)}`)
    .join(' ');
}
