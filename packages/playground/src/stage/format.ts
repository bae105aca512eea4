/** Times, roles and colours as the pages show them. */
import type { ShownMember } from '../engine/shown-cluster.ts';

const ROUND_COLOURS = 6;

export function seconds(milliseconds: number): string {
  return `${(milliseconds / 1000).toFixed(3)} s`;
}

/** The style that gives an element the colour of a term or ballot. */
export function roundStyle(round: number): Record<string, string> {
  return { '--tint': round === 0 ? 'var(--muted)' : `var(--series-${((round - 1) % ROUND_COLOURS) + 1})` };
}

export function standingOf({ condition, role, hasLeader }: ShownMember): string {
  if (condition === 'down') return 'down';
  if (condition === 'up' && role === 'observer' && !hasLeader) return 'no leader';
  const name = role === 'preCandidate' ? 'pre-candidate' : role;
  return condition === 'paused' ? `paused ${name}` : name;
}
