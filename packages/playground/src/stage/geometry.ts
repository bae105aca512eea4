/** Where members and links lie in the picture of a cluster. */
import type { ShownMember } from '../engine/shown-cluster.ts';

export interface RingPoint {
  readonly x: number;
  readonly y: number;
}

export const RING_WIDTH = 400;
export const RING_HEIGHT = 330;
export const RING_VIEW_BOX = `0 0 ${RING_WIDTH} ${RING_HEIGHT}`;

const RADIUS_X = 146;
/** The centres of the highest and the lowest member are so far from the edge. */
const MARGIN_Y = 56;
/** Links begin so far from a member's centre. */
const CLEARANCE = 37;
/** The two directions of a link run beside each other, like the lanes of a road. */
const LANE_OFFSET = 4;

/** So many members fit at full size. The worlds of seeds may have more. */
const FULL_SEATS_MAX = 7;

const TREE = { scale: 0.72, marginY: 40 };

export interface Seating {
  /** By place. */
  readonly seats: readonly RingPoint[];
  readonly scale: number;
}

type Seated = Pick<ShownMember, 'place' | 'role' | 'parent'>;

export function ringSeating(members: number): Seating {
  const seats = Array.from({ length: members }, (_, place) => seatOf(place, members));
  return { seats, scale: Math.min(1, FULL_SEATS_MAX / members) };
}

/** With observers, the ring becomes rows: m0, the other members, and the levels of the tree. */
export function seatingOf(all: readonly Seated[]): Seating {
  const members = all.filter(({ role }) => role !== 'observer');
  if (members.length === all.length) return ringSeating(all.length);
  const childrenOf = (row: readonly Seated[]) =>
    row.flatMap(({ place }) => all.filter(({ parent }) => parent === place));
  const rows = [members.slice(0, 1), members.slice(1), childrenOf(members)];
  const second = childrenOf(rows[2]!);
  // The last row also has the third level, and observers without a parent.
  rows.push([...new Set([...second, ...all])].filter((one) => !rows.flat().includes(one)));
  const seats: RingPoint[] = [];
  for (const [depth, row] of rows.entries())
    for (const [at, { place }] of row.entries())
      seats[place] = {
        x: (RING_WIDTH * (at + 0.5)) / row.length,
        y: TREE.marginY + ((RING_HEIGHT - 2 * TREE.marginY) * depth) / (rows.length - 1),
      };
  return { seats, scale: TREE.scale };
}

function seatOf(place: number, members: number): RingPoint {
  if (members === 1) return { x: RING_WIDTH / 2, y: RING_HEIGHT / 2 };
  const angleOf = (at: number): number => (2 * Math.PI * at) / members;
  const depthOf = (at: number): number => 1 - Math.cos(angleOf(at));
  return {
    x: RING_WIDTH / 2 + RADIUS_X * Math.sin(angleOf(place)),
    y: MARGIN_Y + ((RING_HEIGHT - 2 * MARGIN_Y) * depthOf(place)) / depthOf(Math.floor(members / 2)),
  };
}

/** @returns the point at a share of the way, from 0 to 1 */
export function laneOf(
  link: { readonly from: number; readonly to: number },
  { seats, scale }: Seating,
): (share: number) => RingPoint {
  const start = seats[link.from]!;
  const end = seats[link.to]!;
  const length = Math.hypot(end.x - start.x, end.y - start.y);
  const unitX = (end.x - start.x) / length;
  const unitY = (end.y - start.y) / length;
  const clearance = CLEARANCE * scale;
  return (share) => {
    const along = clearance + share * (length - 2 * clearance);
    return {
      x: start.x + unitX * along - unitY * LANE_OFFSET,
      y: start.y + unitY * along + unitX * LANE_OFFSET,
    };
  };
}

export function pathThrough(...points: readonly RingPoint[]): string {
  return `M${points.map(({ x, y }) => `${x.toFixed(1)} ${y.toFixed(1)}`).join('L')}`;
}

/** Where a cut link is marked, and where its messages vanish. */
export const CUT_SHARE = 0.18;
