/** The controls of time: play, step, rewind and speed. */
import type { Player, PlayerSpeed } from '../engine/player.ts';
import { seconds } from './format.ts';

const SPEEDS: readonly (readonly [PlayerSpeed, string])[] = [
  ['auto', 'Auto speed'],
  [0.001, '1000× slower'],
  [0.01, '100× slower'],
  [0.1, '10× slower'],
  [1, 'Real time'],
  [5, '5× faster'],
];

interface TransportProps {
  readonly player: Player;
  /** The span of the slider. Default: all that has run so far. */
  readonly fromMs?: number;
  readonly toMs?: number;
}

export function Transport({ player, fromMs = 0, toMs = player.timeline.reachedMs }: TransportProps) {
  const { isPlaying, timeline } = player;
  const toggle = (): void => {
    if (player.isAtEnd) player.seek(fromMs);
    player.setPlaying(!isPlaying);
  };
  return (
    <div class="transport card">
      <button type="button" class="play" onClick={toggle}>
        <Icon path={isPlaying ? 'M2 1h3v10H2zM7 1h3v10H7z' : 'M2 1l9 5-9 5z'} />
        {isPlaying ? 'Pause' : 'Play'}
      </button>
      <button
        type="button"
        title="Run until the next message leaves or arrives"
        disabled={player.isAtEnd}
        onClick={() => player.step()}
      >
        <Icon path="M1 1l7 5-7 5zM9 1h2v10H9z" />
        Step
      </button>
      <input
        type="range"
        aria-label="Time"
        aria-valuetext={seconds(timeline.nowMs)}
        min={fromMs}
        max={Math.ceil(toMs)}
        value={Math.ceil(Math.min(player.goalMs ?? timeline.nowMs, toMs))}
        onInput={(event) => player.seek(event.currentTarget.valueAsNumber)}
      />
      <span class="time" role="timer">
        {seconds(timeline.nowMs)}
      </span>
      <select
        aria-label="Speed"
        onChange={(event) => player.setSpeed(SPEEDS[event.currentTarget.selectedIndex]![0])}
      >
        {SPEEDS.map(([speed, name]) => (
          <option key={name} selected={speed === player.speed}>
            {name}
          </option>
        ))}
      </select>
    </div>
  );
}

function Icon({ path }: { path: string }) {
  return (
    <svg viewBox="0 0 12 12" aria-hidden="true">
      <path d={path} />
    </svg>
  );
}
