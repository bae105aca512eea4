/** One step of a counter-example: the members, their logs and disks, and the message that has just arrived. */
import type { RunFrame } from '@synod/simulator/explorer/counter-example.ts';
import { type ExplorerScenario, isLinkCut, type SentMessage } from '@synod/simulator/explorer/model.ts';
import { PROTOCOL_WORDS } from '../engine/core-view.ts';
import { MESSAGE_MEANINGS, type ShownMessageKind } from '../engine/message-kinds.ts';
import type { DrawnCluster } from '../engine/shown-cluster.ts';
import { Feed } from './feeds.tsx';
import { laneOf, pathThrough, RING_VIEW_BOX, ringSeating } from './geometry.ts';
import { LogTable } from './log-table.tsx';
import { Ring } from './ring.tsx';

export function FrameStage({
  scenario,
  frame,
  columns,
}: {
  scenario: ExplorerScenario;
  frame: RunFrame;
  columns: number;
}) {
  const { views, received, failure } = frame;
  const cluster = drawn(scenario, frame);
  const title = scenario.protocol === 'single-decree' ? 'Single-decree Paxos' : cluster.words.title;
  const disks = views.map(({ disk }, place) =>
    row(`m${place}`, disk.map((value) => value ?? 'a gap').join(', ') || '–'),
  );
  return (
    <div class="stage">
      <section class="cluster card" aria-label={title}>
        <header>
          <h2>{title}</h2>
          <span class="pill">{scenario.name}</span>
        </header>
        {failure && (
          <p class="callout" data-tone="bad" role="alert">
            {failure}.
          </p>
        )}
        <div class="cluster-body">
          <Ring cluster={cluster}>
            {received && received.from !== received.to && <Arrival sent={received} members={views.length} />}
          </Ring>
          <LogTable cluster={cluster} columns={columns} />
          <Feed
            title="Message"
            empty="None arrives in this step."
            rows={received ? [row(`m${received.from} → m${received.to}`, received.text)] : []}
          />
          <Feed title="Synced to disk" empty="" rows={disks} />
        </div>
      </section>
      <ul class="legend" aria-label="Legend">
        <li>
          <span class="entry" data-committed="false" /> stored
        </li>
        <li>
          <span class="entry" data-committed="true" /> believed to be committed
        </li>
        <li>
          Each {cluster.words.epoch} has a colour. a1, b1 and c1 are writes by clients of m0, m1 and m2.
          Messages that no step delivers are lost or late.
          {scenario.protocol !== 'raft' && ' Ballot 2.1 is m1’s ballot of round 2.'}
        </li>
      </ul>
    </div>
  );
}

function row(head: string, text: string) {
  return (
    <li key={head}>
      <span class="time">{head}</span>
      <span class="grow">{text}</span>
    </li>
  );
}

function Arrival({ sent, members }: { sent: SentMessage; members: number }) {
  const { kind } = sent.message;
  const { family, isAnswer } = MESSAGE_MEANINGS[kind as ShownMessageKind];
  const lane = laneOf(sent, ringSeating(members));
  return (
    <svg class="flights" viewBox={RING_VIEW_BOX} aria-hidden="true" data-family={family}>
      <path d={pathThrough(lane(0), lane(1))} />
      <circle data-answer={isAnswer} r="5" cx={lane(1).x} cy={lane(1).y} />
      <text x={lane(0.5).x} y={lane(0.5).y - 10}>
        {kind}
      </text>
    </svg>
  );
}

function drawn(scenario: ExplorerScenario, { views }: RunFrame): DrawnCluster {
  // The colour tells the term.
  const brief = (value: string): string => value.replace(/ of term \d+/, '');
  return {
    words: PROTOCOL_WORDS[scenario.protocol === 'raft' ? 'raft' : 'paxos'],
    members: views.map((view, place) => ({
      ...view,
      place,
      lastIndex: view.log.length,
      condition: 'up',
      hasLeader: true,
      parent: undefined,
      timerShare: 0,
      clockPercent: 100,
    })),
    cell(place, index) {
      const { log, commitIndex } = views[place]!;
      const entry = log[index - 1];
      return entry && { text: brief(entry.value), round: entry.round, isCommitted: index <= commitIndex };
    },
    link: (from, to) => (isLinkCut(scenario, { from, to }) ? 'cut' : 'working'),
    stateOf: (place) =>
      views[place]!.applied.filter((value) => !/^(no-op|voters)/.test(value)).join(' ') || 'no write',
  };
}
