/** "Raft or Paxos?": the answer, and the measurements behind it. */
import type { FigureRow, MeasuredFigures } from './figures.ts';

/** Replaced by the build. */
declare const MEASURED_FIGURES: MeasuredFigures;

const CHARTS: readonly { name: keyof MeasuredFigures; title: string; unit: string }[] = [
  {
    name: 'rates',
    title: 'Throughput',
    unit: 'Requests a second; three real members on one machine. More is better.',
  },
  {
    name: 'latency',
    title: 'Latency',
    unit: 'Message delays from the request to its answer. Less is better.',
  },
  {
    name: 'failover',
    title: 'Loss of the leader',
    unit: 'Median milliseconds until the next commit, with an election timeout of one second. Less is better.',
  },
  {
    name: 'partitions',
    title: 'Partial partitions',
    unit: 'Election timeouts until the next commit, in the slowest run. Less is better.',
  },
  {
    name: 'idle',
    title: 'Idle traffic',
    unit: 'Messages of the whole cluster in one election timeout. Less is better.',
  },
  {
    name: 'membership',
    title: 'Replacing members',
    unit: 'Longest time without a commit, in milliseconds. Less is better.',
  },
];

export function ComparePage() {
  return (
    <div class="article">
      <header>
        <h1>Raft or Paxos?</h1>
        <p class="lead">
          Synod has both, with the same journal, transport and state machine. Under a healthy leader they do
          the same work. They differ in how they find the next leader.
        </p>
      </header>
      <div class="pairs">
        <section class="tile card advice" data-protocol="raft">
          <h2>Choose Raft unless you have a reason not to</h2>
          <p class="grow">
            It sends less when idle, usually replaces a dead leader sooner, and pauses less while members are
            replaced.
          </p>
          <a href="#/story/leader-dies">See Raft elect a leader</a>
        </section>
        <section class="tile card advice" data-protocol="paxos">
          <h2>Choose Multi-Paxos for unreliable links</h2>
          <p class="grow">
            Any member that reaches a majority may lead, whatever its log holds. It recovers sooner from some
            partial partitions, though not from all.
          </p>
          <a href="#/story/stale-leader">See a stale member lead</a>
        </section>
        {CHARTS.map(({ name, title, unit }) => (
          <section key={name} class="tile card" aria-label={title}>
            <h2>{title}</h2>
            <p class="muted">{unit}</p>
            <Bars rows={MEASURED_FIGURES[name]} />
            <code class="command">
              {name === 'rates' ? 'npm run bench -- --all' : `npm run sim -- --compare ${name}`}
            </code>
          </section>
        ))}
      </div>
      <p class="muted">
        These figures describe Synod’s two implementations. Throughput depends on the machine and varies
        between runs; <code>docs/benchmarks.md</code> has its hardware, options and method. All others come
        from the simulator and are the same everywhere; <code>docs/operate/raft-or-paxos.md</code> has the
        full tables.
      </p>
    </div>
  );
}

function Bars({ rows }: { rows: readonly FigureRow[] }) {
  const largest = Math.max(...rows.flatMap(({ raft, paxos }) => [raft, paxos]));
  const bar = (protocol: string, name: string, value: number) => (
    <dd data-protocol={protocol}>
      <span class="muted">{name}</span>
      <span class="bar" style={{ '--share': `${value / largest}` }} />
      {value.toLocaleString('en')}
    </dd>
  );
  return (
    <dl class="bars grow">
      {rows.map(({ label, raft, paxos }) => (
        <div key={label}>
          <dt>{label}</dt>
          {bar('raft', 'Raft', raft)}
          {bar('paxos', 'Paxos', paxos)}
        </div>
      ))}
    </dl>
  );
}
