/** The picture of a cluster: members in a ring, the links between them, and their messages. */
import type { ComponentChildren } from 'preact';
import type { DrawnCluster, ShownMember } from '../engine/shown-cluster.ts';
import { roundStyle, standingOf } from './format.ts';
import {
  CUT_SHARE,
  laneOf,
  pathThrough,
  RING_HEIGHT,
  RING_VIEW_BOX,
  RING_WIDTH,
  type Seating,
  seatingOf,
} from './geometry.ts';

/** Makes the members of a picture selectable. */
export interface MemberSelection {
  readonly place: number;
  readonly select: (place: number) => void;
}

interface RingProps {
  readonly cluster: DrawnCluster;
  readonly selection?: MemberSelection | undefined;
  /** The messages. */
  readonly children: ComponentChildren;
}

export function Ring({ cluster, selection, children }: RingProps) {
  const { members } = cluster;
  const seating = seatingOf(members);
  const links = members.flatMap((one) =>
    members
      .filter((other) => areLinked(one, other))
      .map(({ place, condition }) => ({
        from: one.place,
        to: place,
        isIdle: condition === 'down' || one.condition === 'down',
      })),
  );
  const description = members.map((member) => `m${member.place} ${standingOf(member)}`).join(', ');
  return (
    <div class="ring">
      <svg viewBox={RING_VIEW_BOX} role="img" aria-label={description}>
        {links.map((link) => (
          <Lane key={`${link.from} ${link.to}`} cluster={cluster} seating={seating} {...link} />
        ))}
        {members.map((member) => (
          <Seat key={member.place} cluster={cluster} seating={seating} member={member} />
        ))}
      </svg>
      {children}
      {selection &&
        members.map(({ place }) => {
          const { x, y } = seating.seats[place]!;
          const style = { left: `${(100 * x) / RING_WIDTH}%`, top: `${(100 * y) / RING_HEIGHT}%` };
          return (
            <button
              key={place}
              type="button"
              style={style}
              aria-label={`Select m${place}`}
              aria-pressed={place === selection.place}
              onClick={() => selection.select(place)}
            />
          );
        })}
    </div>
  );
}

function areLinked(one: ShownMember, other: ShownMember): boolean {
  if (one.role !== 'observer' && other.role !== 'observer') return one !== other;
  return one.parent === other.place || other.parent === one.place;
}

function Lane({
  cluster,
  seating,
  from,
  to,
  isIdle,
}: {
  cluster: DrawnCluster;
  seating: Seating;
  from: number;
  to: number;
  isIdle: boolean;
}) {
  const condition = cluster.link(from, to);
  const lane = laneOf({ from, to }, seating);
  const end = lane(condition === 'cut' ? CUT_SHARE : 1);
  return (
    <g class="lane" data-condition={condition} data-idle={isIdle}>
      <path d={pathThrough(lane(0), end)} />
      {condition === 'cut' && <path class="cross" d={`${pathThrough(end)}m-3 -3l6 6m0 -6l-6 6`} />}
    </g>
  );
}

function Seat({
  cluster,
  seating,
  member,
}: {
  cluster: DrawnCluster;
  seating: Seating;
  member: ShownMember;
}) {
  const { place, condition, role, round, timerShare, clockPercent } = member;
  const { x, y } = seating.seats[place]!;
  const hasTimer = condition !== 'down' && role !== 'leader';
  const captionY = y < RING_HEIGHT / 2 ? -41 : 49;
  return (
    <g
      class="seat"
      data-condition={condition}
      data-role={role}
      data-leaderless={role === 'observer' && !member.hasLeader}
      style={roundStyle(round)}
      transform={`translate(${x} ${y}) scale(${seating.scale})`}
    >
      <circle class="track" r="31" />
      {hasTimer && (
        <circle
          class="timer"
          r="31"
          pathLength="1"
          stroke-dasharray={`${timerShare} 1`}
          transform="rotate(-90)"
        />
      )}
      <circle class="body" r="27" />
      <text class="name" y="-1">
        m{place}
      </text>
      <text class="round" y="12">
        {cluster.words.epoch} {round}
      </text>
      <text class="standing" y={captionY}>
        {standingOf(member)}
        {clockPercent !== 100 && ` · ${clockPercent / 100}×`}
      </text>
    </g>
  );
}
