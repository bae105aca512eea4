/** The messages of a cluster, drawn over its links at every frame. */
import type { MessageFlight } from '../engine/flights.ts';
import type { Player } from '../engine/player.ts';
import type { ShownCluster } from '../engine/shown-cluster.ts';
import {
  CUT_SHARE,
  laneOf,
  pathThrough,
  RING_VIEW_BOX,
  type RingPoint,
  type Seating,
  seatingOf,
} from './geometry.ts';
import { useEveryFrame } from './use-player.ts';

/** A message that arrives within this real time is too fast for a dot, and lights its link instead. */
const FLASH_MS = 50;
/** A name keeps these distances from other names, and from the centres of members. */
const NAME_ROOM = { x: 75, y: 13 };
const SEAT_ROOM = { x: 56, y: 38 };

type Dot = MessageFlight & RingPoint;

export function FlightLayer({ cluster, player }: { cluster: ShownCluster; player: Player }) {
  useEveryFrame();
  const seating = seatingOf(cluster.members);
  const flashMs = player.isPlaying ? FLASH_MS * player.presentSpeed : 0;
  const flights = player.goalMs === undefined ? cluster.flights.endingAfter(cluster.nowMs - flashMs) : [];
  const isFlash = ({ sentMs, endMs }: MessageFlight): boolean => endMs - sentMs < flashMs;
  const dots = flights
    .filter((flight) => !isFlash(flight))
    .flatMap((flight) => dotOf(flight, cluster, seating) ?? []);
  return (
    <svg class="flights" viewBox={RING_VIEW_BOX} aria-hidden="true">
      {flights.filter(isFlash).map((flight) => {
        const lane = laneOf(flight, seating);
        return (
          <path
            key={flight.number}
            data-family={flight.family}
            d={pathThrough(lane(0), lane(flight.isLost ? CUT_SHARE : 1))}
          />
        );
      })}
      {dots.map(({ number, family, isAnswer, x, y }) => (
        <circle
          key={number}
          data-family={family}
          data-answer={isAnswer}
          r={family === 'routine' ? 2.5 : 5}
          cx={x}
          cy={y}
        />
      ))}
      {[...namesOf(dots, seating)].map(([name, { x, y }]) => (
        <text key={name} x={x} y={y}>
          {name}
        </text>
      ))}
    </svg>
  );
}

/** Undefined if the message has arrived, or has met a cut. */
function dotOf(flight: MessageFlight, cluster: ShownCluster, seating: Seating): Dot | undefined {
  const { from, to, sentMs, endMs, isLost } = flight;
  const passed = (cluster.nowMs - sentMs) / (endMs - sentMs);
  const share = isLost ? passed * CUT_SHARE : passed;
  if (passed >= 1 || (share > CUT_SHARE && cluster.link(from, to) === 'cut')) return undefined;
  return { ...flight, ...laneOf(flight, seating)(share) };
}

/** Names each kind of message once, where there is room. */
function namesOf(dots: readonly Dot[], { seats }: Seating): Map<string, RingPoint> {
  const names = new Map<string, RingPoint>();
  for (const dot of dots) {
    const name = dot.isRefusal ? 'no vote' : dot.kind;
    if (dot.family === 'routine' || dot.isLost || names.has(name)) continue;
    const at = { x: dot.x, y: dot.y + (dot.isAnswer ? 18 : -10) };
    const isClear = (others: readonly RingPoint[], room: RingPoint): boolean =>
      others.every(({ x, y }) => Math.abs(x - at.x) > room.x || Math.abs(y - at.y) > room.y);
    if (isClear(seats, SEAT_ROOM) && isClear([...names.values()], NAME_ROOM)) names.set(name, at);
  }
  return names;
}
