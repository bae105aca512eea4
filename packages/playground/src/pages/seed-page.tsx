/** A world of `synod sim`. The page runs it to its end or to the rule that breaks; then the user can rewind it. */
import { describeFault, type Fault, type FaultKind } from '@synod/simulator/faults/fault.ts';
import { replayCommand, replayFragment } from '@synod/simulator/run/replay.ts';
import { useRef, useState } from 'preact/hooks';
import { Player } from '../engine/player.ts';
import { type SeedChoice, SeedTimeline } from '../engine/seed-timeline.ts';
import { mutantsFor, readSeedLink } from '../links/seed-link.ts';
import { seconds } from '../stage/format.ts';
import { Stage } from '../stage/stage.tsx';
import { Transport } from '../stage/transport.tsx';
import { usePlayer } from '../stage/use-player.ts';
import { Choice, PROTOCOL_OPTIONS } from './choice.tsx';
import { SeedField } from './seed-field.tsx';

const FAULT_NAMES: Readonly<Record<FaultKind, string>> = {
  crash: 'crash',
  crashAll: 'all members crash',
  pause: 'pause',
  slow: 'many short pauses',
  cut: 'cut links',
  clog: 'a link stalls',
  network: 'the network changes',
  thinLinks: 'thin links',
  longLinks: 'long links',
  lossyTcp: 'TCP loses segments',
  largePackets: 'large packets are dropped',
  connection: 'one connection stalls',
  thinDisk: 'large syncs are slow',
  clockRate: 'clock drift',
  clockJump: 'clock jump',
  slowDisk: 'slow disk',
  failSync: 'failed sync',
  fullDisk: 'full disk',
  rot: 'flipped bit on disk',
  misdirect: 'stray write on disk',
  wipe: 'lost disk',
  transfer: 'the leader hands over',
  membership: 'the membership changes',
};

export function SeedPage({ query }: { query: string }) {
  const [choice] = useState(() => readSeedLink(query));
  const [timeline] = useState(() => new SeedTimeline(choice));
  const player = usePlayer(() => {
    const created = new Player(timeline, Number.POSITIVE_INFINITY);
    created.setSpeed(1);
    created.seek(Number.POSITIVE_INFINITY);
    return created;
  });
  const faults = timeline.clusters[0]!.world.faults.filter(({ atMs }) => atMs <= timeline.reachedMs);
  return (
    <div class="workbench">
      <div class="panel card">
        <Setup choice={choice} />
        <section>
          <Verdict timeline={timeline} />
          <code class="command">
            {replayCommand(choice)
              .split(/(--[a-z]+)/)
              .map((part) => (part.startsWith('--') ? <span key={part}>{part}</span> : part))}
          </code>
        </section>
        <Faults faults={faults} player={player} />
      </div>
      <Transport player={player} />
      <Stage player={player} />
    </div>
  );
}

function Setup({ choice }: { choice: SeedChoice }) {
  const open = (change: Partial<SeedChoice>): void =>
    location.assign(replayFragment({ ...choice, ...change }));
  const mutants = mutantsFor(choice.protocol);
  return (
    <section>
      <h1>Seed {choice.seed}</h1>
      <p class="muted">
        This is how Synod is tested. A seed draws members, clients and faults, and checkers watch every step.
        Plant a bug, and see whether this world finds it.
      </p>
      <Choice
        label="Protocol"
        value={choice.protocol}
        options={PROTOCOL_OPTIONS}
        choose={(protocol) =>
          open({ protocol, mutant: mutantsFor(protocol).find((each) => each === choice.mutant) })
        }
      />
      <SeedField seed={choice.seed} choose={(seed) => open({ seed, keep: undefined })} />
      <label class="field">
        <span>Bug</span>
        <select
          id="bug"
          onChange={({ currentTarget }) =>
            open({ mutant: mutants.find(({ name }) => name === currentTarget.value) })
          }
        >
          <option>none</option>
          {mutants.map(({ name }) => (
            <option key={name} selected={name === choice.mutant?.name}>
              {name}
            </option>
          ))}
        </select>
      </label>
      {choice.mutant && <p class="muted">With this bug, {choice.mutant.what}.</p>}
    </section>
  );
}

function Verdict({ timeline }: { timeline: SeedTimeline }) {
  // Kept, because the user may rewind.
  const ending = useRef<ReturnType<typeof endingOf> | undefined>(undefined);
  if (timeline.isOver) ending.current ??= endingOf(timeline);
  if (ending.current === undefined)
    return (
      <div class="callout" role="status">
        The verdict comes at the end of the run.
      </div>
    );
  const { failure, hashes } = ending.current;
  return (
    <div class="callout" role="status" data-tone={failure ? 'bad' : 'good'}>
      <h2>{failure ? `Rule ${failure.rule} broke` : 'Every rule held'}</h2>
      {failure && <p>{failure.message}</p>}
      {hashes.map(({ title, hash }) => (
        <p key={title}>
          Trace hash of {title}: <code>{hash}</code>
        </p>
      ))}
    </div>
  );
}

function endingOf(timeline: SeedTimeline) {
  const hashes = timeline.clusters.map(({ words, world }) => ({
    title: words.title,
    hash: world.trace.digest(),
  }));
  return { failure: timeline.failure(), hashes };
}

function Faults({ faults, player }: { faults: readonly Fault[]; player: Player }) {
  return (
    <section>
      <h2>Go to a fault</h2>
      {faults.length === 0 && <p class="muted">No fault has struck.</p>}
      <ul class="faults" aria-label="Faults">
        {faults.map((fault) => (
          <li key={fault.number}>
            <button type="button" title={describeFault(fault)} onClick={() => player.seek(fault.atMs)}>
              <span class="time">{seconds(fault.atMs)}</span> {summaryOf(fault)}
            </button>
          </li>
        ))}
      </ul>
    </section>
  );
}

function summaryOf({ action }: Fault): string {
  const words = [FAULT_NAMES[action.kind]];
  if ('shape' in action) words.push(action.shape);
  if ('target' in action) words.push(action.target === 'leader' ? 'the leader' : `m${action.target}`);
  if ('forMs' in action) words.push(`for ${(action.forMs / 1000).toFixed(1)} s`);
  return words.join(' · ');
}
