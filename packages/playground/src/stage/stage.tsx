/** The running clusters of a page, and the legend of their pictures. */
import { HandCluster } from '../engine/hand-cluster.ts';
import type { MessageFamily } from '../engine/message-kinds.ts';
import type { Player } from '../engine/player.ts';
import type { ShownCluster } from '../engine/shown-cluster.ts';
import { Messages, Notices, Requests } from './feeds.tsx';
import { FlightLayer } from './flight-layer.tsx';
import { LogTable } from './log-table.tsx';
import { type MemberSelection, Ring } from './ring.tsx';

const FAMILY_NAMES: Readonly<Record<MessageFamily, string>> = {
  write: 'write',
  election: 'election',
  'catch-up': 'catch-up',
  read: 'read',
  routine: 'heartbeat or poll',
};

export function Stage({ player, selection }: { player: Player; selection?: MemberSelection }) {
  return (
    <div class="stage" aria-busy={player.goalMs !== undefined}>
      <div class="clusters">
        {player.timeline.clusters.map((cluster) => (
          <ClusterCard
            key={`${cluster.protocol} ${cluster.hasPlantedBug}`}
            cluster={cluster}
            player={player}
            selection={selection}
          />
        ))}
      </div>
      <ul class="legend" aria-label="Legend">
        {Object.entries(FAMILY_NAMES).map(([family, name]) => (
          <li key={family}>
            <span class="dot" data-family={family} /> {name}
          </li>
        ))}
        <li>
          <span class="dot" data-family="routine" data-answer="true" /> answer
        </li>
        <li>
          <span class="entry" data-committed="false" /> stored
        </li>
        <li>
          <span class="entry" data-committed="true" /> known to be committed
        </li>
        <li>
          Each term or ballot has a colour. The arc around a member is its timer. “no-op”, “leases” and
          “version” are a leader’s own entries.
        </li>
      </ul>
    </div>
  );
}

function ClusterCard({
  cluster,
  player,
  selection,
}: {
  cluster: ShownCluster;
  player: Player;
  selection: MemberSelection | undefined;
}) {
  const { leader, words, failure } = cluster;
  const title = `${words.title}${cluster.hasPlantedBug ? ' with a planted bug' : ''}`;
  return (
    <section class="cluster card" aria-label={title}>
      <header>
        <h2>{title}</h2>
        <span class="pill" data-tone={leader ? 'good' : 'warn'}>
          {leader ? `m${leader.place} leads in ${words.epoch} ${leader.round}` : 'no leader'}
        </span>
      </header>
      {failure && (
        <p class="callout" data-tone="bad">
          {failure.message}
        </p>
      )}
      <div class="cluster-body">
        <Ring cluster={cluster} selection={selection}>
          <FlightLayer cluster={cluster} player={player} />
        </Ring>
        <div class="records">
          <LogTable cluster={cluster} />
          {cluster instanceof HandCluster && <Requests requests={cluster.client.requests} />}
        </div>
        <Messages cluster={cluster} isMoving={player.isMoving} />
        <Notices cluster={cluster} />
      </div>
    </section>
  );
}
