/** The lists beside a cluster: the requests of clients, events, and the messages under way. */
import type { ComponentChild } from 'preact';
import type { ClientAction } from '../engine/action.ts';
import type { HandRequest } from '../engine/hand-client.ts';
import { NOTICES_MAX } from '../engine/limits.ts';
import type { ShownCluster } from '../engine/shown-cluster.ts';
import { seconds } from './format.ts';

export function Requests({ requests }: { requests: readonly HandRequest[] }) {
  const rows = requests
    .slice(-NOTICES_MAX)
    .reverse()
    .map(({ number, action, status, answer, tookMs }) => (
      <li key={number}>
        <span class="grow">
          {describeRequest(action)} <span class="muted">at m{action.place}</span>
        </span>
        {tookMs !== undefined && <span class="time">{Math.round(tookMs)} ms</span>}
        <span class="pill" data-tone={TONES[status]}>
          {answer}
          {status === 'stale' && ', stale'}
        </span>
      </li>
    ));
  return <Feed title="Clients" empty="No requests yet." rows={rows} />;
}

export function Notices({ cluster }: { cluster: ShownCluster }) {
  const rows = cluster.notices.map(({ number, atMs, tone, text }) => (
    <li key={number}>
      <span class="time">{seconds(atMs)}</span>
      <span data-tone={tone}>{text}</span>
    </li>
  ));
  return <Feed title="Events" empty="Nothing has happened yet." rows={rows} />;
}

export function Messages({ cluster, isMoving }: { cluster: ShownCluster; isMoving: boolean }) {
  const flights = isMoving ? [] : cluster.flights.endingAfter(cluster.nowMs);
  flights.sort((a, b) => Number(a.family === 'routine') - Number(b.family === 'routine'));
  const rows = flights.map(({ number, family, isAnswer, from, to, kind, says, isLost }) => (
    <li key={number}>
      <span class="dot" data-family={family} data-answer={isAnswer} />
      <span class="time">
        m{from} → m{to}
      </span>
      <span class="grow">
        {kind} <span class="muted">{isLost ? 'is lost' : `“${says}”`}</span>
      </span>
    </li>
  ));
  return (
    <Feed
      title="Messages under way"
      empty={isMoving ? 'Pause to read them.' : 'None at this moment.'}
      rows={rows}
    />
  );
}

export function Feed({ title, empty, rows }: { title: string; empty: string; rows: ComponentChild[] }) {
  return (
    <div class="feed">
      <h3>{title}</h3>
      <ul aria-label={title}>{rows.length > 0 ? rows : <li class="muted">{empty}</li>}</ul>
    </div>
  );
}

const TONES: Readonly<Record<HandRequest['status'], string>> = {
  waiting: 'warn',
  done: 'good',
  stale: 'bad',
  failed: 'bad',
};

function describeRequest(action: ClientAction): string {
  if (action.kind === 'put') return `write ${action.key}=${action.value}`;
  return `${action.kind === 'get' ? 'read' : 'local read'} ${action.key}`;
}
