/** The first page: what the playground is, and its stories. */
import type { HandScript } from '../engine/action.ts';
import { roundStyle } from '../stage/format.ts';
import { laneOf, pathThrough, RING_VIEW_BOX, ringSeating } from '../stage/geometry.ts';
import { CHAPTERS, STORIES } from '../stories/catalogue.ts';

const LINEUP_NAMES: Readonly<Record<HandScript['protocol'], string>> = {
  raft: 'Raft',
  paxos: 'Multi-Paxos',
  both: 'Raft and Multi-Paxos',
  'stale-read': 'Raft, with and without the bug',
};
const PLACES = [0, 1, 2, 3, 4];
const SEATING = ringSeating(PLACES.length);

export function HomePage() {
  return (
    <div class="article">
      <header class="hero">
        <div>
          <h1>
            Break a cluster. <br />
            Watch it agree anyway.
          </h1>
          <p class="lead">
            Raft and Multi-Paxos run here in your browser, with the same code as in Synod’s servers. The
            network, the disks and the clocks are simulated, so you can slow them down, rewind them and make
            them fail.
          </p>
          <div class="row">
            <a class="button primary" href={`#/story/${STORIES[0]!.name}`}>
              Start the first story
            </a>
            <a class="button" href="#/sandbox">
              Open the sandbox
            </a>
          </div>
        </div>
        <Emblem />
      </header>
      {CHAPTERS.map(({ title, stories }) => (
        <section key={title}>
          <h2>{title}</h2>
          <div class="tiles">
            {stories.map((story) => (
              <a key={story.name} class="tile card" href={`#/story/${story.name}`}>
                <span class="eyebrow">Story {STORIES.indexOf(story) + 1}</span>
                <h3>{story.title}</h3>
                <p class="grow muted">{story.question}</p>
                <span class="pill">{LINEUP_NAMES[story.setup.protocol]}</span>
              </a>
            ))}
          </div>
        </section>
      ))}
    </div>
  );
}

/** A still picture, so that this page loads no core. */
function Emblem() {
  const downPlace = 3;
  return (
    <svg class="emblem" viewBox={RING_VIEW_BOX} aria-hidden="true" style={roundStyle(1)}>
      <g class="lane">
        {PLACES.flatMap((from) =>
          PLACES.filter((to) => to !== from).map((to) => {
            const lane = laneOf({ from, to }, SEATING);
            return <path key={`${from} ${to}`} d={pathThrough(lane(0), lane(1))} />;
          }),
        )}
      </g>
      {PLACES.map((place) => {
        const { x, y } = SEATING.seats[place]!;
        return (
          <g
            key={place}
            class="seat"
            data-role={place === 0 ? 'leader' : 'follower'}
            data-condition={place === downPlace ? 'down' : 'up'}
            transform={`translate(${x} ${y})`}
          >
            <circle class="track" r="31" />
            <circle class="body" r="27" />
            <text class="name" y="5">
              m{place}
            </text>
          </g>
        );
      })}
      {PLACES.slice(1).map((to) => {
        const { x, y } = laneOf({ from: 0, to }, SEATING)(0.3 + to / 10);
        return <circle key={to} cx={x} cy={y} r="5" fill="var(--tint)" />;
      })}
    </svg>
  );
}
