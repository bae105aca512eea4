/** The sandbox: clusters that the user breaks by hand. The address always replays what was done. */
import { useState } from 'preact/hooks';
import type { HandAction, HandScript } from '../engine/action.ts';
import { HandTimeline } from '../engine/hand-timeline.ts';
import { ACTIONS_MAX, SANDBOX_MEMBERS_MAX, SANDBOX_MEMBERS_MIN, SANDBOX_MS_MAX } from '../engine/limits.ts';
import { Player } from '../engine/player.ts';
import { readSandboxLink, sandboxFragment } from '../links/sandbox-link.ts';
import { Stage } from '../stage/stage.tsx';
import { Transport } from '../stage/transport.tsx';
import { usePlayer } from '../stage/use-player.ts';
import { Choice, PROTOCOL_OPTIONS } from './choice.tsx';
import { MemberControls } from './member-controls.tsx';
import { SeedField } from './seed-field.tsx';

const SIZES = Array.from(
  { length: SANDBOX_MEMBERS_MAX - SANDBOX_MEMBERS_MIN + 1 },
  (_, i) => SANDBOX_MEMBERS_MIN + i,
);

export function SandboxPage({ query }: { query: string }) {
  const [link] = useState(() => readSandboxLink(query));
  const [timeline] = useState(() => new HandTimeline(link.script));
  const player = usePlayer(() => {
    const created = new Player(timeline, SANDBOX_MS_MAX);
    created.seek(link.atMs);
    created.setPlaying(link.atMs === 0 && !matchMedia('(prefers-reduced-motion: reduce)').matches);
    return created;
  });
  const [place, select] = useState(0);
  const [hint, setHint] = useState('');
  const updateAddress = (): void =>
    history.replaceState(null, '', sandboxFragment({ script: timeline.script, atMs: timeline.nowMs }));
  const act = (action: HandAction): void => {
    // In the middle of a seek, an action would drop a part of the script that the user never saw.
    if (player.goalMs !== undefined) timeline.moveTo(player.goalMs);
    setHint(
      timeline.act([action]) ? '' : `A run holds ${ACTIONS_MAX} actions. Go back in time, or start over.`,
    );
    player.changed();
    updateAddress();
  };
  const share = async (): Promise<void> => {
    updateAddress();
    try {
      await navigator.clipboard.writeText(location.href);
      setHint('Copied. The link replays this run up to this moment.');
    } catch {
      setHint('The browser does not allow copying. Copy the link from its address bar.');
    }
  };
  return (
    <div class="workbench sandbox">
      <div class="panel card">
        <Setup script={timeline.script} />
        <MemberControls cluster={timeline.clusters[0]!} selection={{ place, select }} act={act} />
        <section aria-label="Whole cluster">
          <div class="row even">
            <button type="button" class="danger" onClick={() => act({ kind: 'blackout' })}>
              Kill all
            </button>
            <button type="button" onClick={() => act({ kind: 'heal' })}>
              Repair all
            </button>
            <button type="button" onClick={share}>
              Copy link
            </button>
          </div>
          <p class="muted" role="status">
            {hint ||
              (timeline.nowMs >= SANDBOX_MS_MAX &&
                `A run ends after ${SANDBOX_MS_MAX / 60_000} simulated minutes. Go back in time, or start over.`)}
          </p>
        </section>
      </div>
      <Transport player={player} />
      <Stage player={player} selection={{ place, select }} />
    </div>
  );
}

function Setup({ script }: { script: HandScript }) {
  const restart = (change: Partial<HandScript>): void => {
    history.pushState(null, '', sandboxFragment({ script: { ...script, actions: [], ...change }, atMs: 0 }));
    // The browser itself reports no change if the address stays the same.
    dispatchEvent(new HashChangeEvent('hashchange'));
  };
  return (
    <section>
      <div class="row">
        <h1 class="grow">Sandbox</h1>
        <button type="button" id="start-over" onClick={() => restart({})}>
          Start over
        </button>
      </div>
      <Choice
        label="Protocol"
        value={script.protocol}
        options={PROTOCOL_OPTIONS}
        choose={(protocol) => restart({ protocol })}
      />
      <div class="field">
        <span>Members</span>
        <Choice
          label="Members"
          value={script.members}
          options={SIZES.map((size) => [size, `${size}`])}
          choose={(members) => restart({ members, observers: 0 })}
        />
      </div>
      <SeedField seed={script.seed} choose={(seed) => restart({ seed })} />
    </section>
  );
}
