/** One story: its steps as text, beside the members that play them. */
import { useEffect, useRef, useState } from 'preact/hooks';
import { HandTimeline } from '../engine/hand-timeline.ts';
import { Player } from '../engine/player.ts';
import { sandboxFragment } from '../links/sandbox-link.ts';
import { Stage } from '../stage/stage.tsx';
import { Transport } from '../stage/transport.tsx';
import { usePlayer } from '../stage/use-player.ts';
import { STORIES } from '../stories/catalogue.ts';
import { rehearse } from '../stories/rehearse.ts';
import type { Story } from '../stories/story.ts';

export function StoryPage({ story }: { story: Story }) {
  const [{ script, marksMs }] = useState(() => rehearse(story));
  const fromMs = marksMs[0]!;
  const toMs = marksMs.at(-1)!;
  const player = usePlayer(() => {
    const timeline = new HandTimeline(script);
    timeline.moveTo(fromMs);
    return new Player(timeline, fromMs, story.idleSpeed);
  });
  const { nowMs } = player.timeline;
  const stepsDone = Math.max(
    0,
    marksMs.findLastIndex((markMs) => markMs <= nowMs),
  );
  // The player rests after each step.
  player.limitMs = marksMs[stepsDone + 1] ?? toMs;
  const isOver = stepsDone === story.steps.length;
  const past = { ...script, actions: script.actions.filter(({ atMs }) => atMs <= nowMs) };
  const told = useRef<HTMLDivElement>(null);
  useEffect(() => {
    const lastDone = told.current?.querySelectorAll('li')[stepsDone - 1];
    told.current?.scrollTo({ top: lastDone?.offsetTop ?? 0 });
  }, [stepsDone]);
  return (
    <div class="workbench story">
      <div class="panel card">
        <header>
          <p class="eyebrow">
            Story {STORIES.indexOf(story) + 1} of {STORIES.length}
          </p>
          <h1>{story.title}</h1>
          <p class="muted">{story.question}</p>
        </header>
        <div class="told" ref={told} aria-live="polite">
          <ol class="steps">
            {story.steps.slice(0, stepsDone + 1).map(({ text, outcome }, i) => (
              <li key={text} data-number={i + 1} data-age={stepsDone - i}>
                <p>{text}</p>
                {i < stepsDone && <p class="outcome">{outcome}</p>}
              </li>
            ))}
          </ol>
          {isOver && <Lesson story={story} />}
        </div>
        <div class="row">
          <NextButton story={story} player={player} stepsDone={stepsDone} />
          <button
            type="button"
            disabled={nowMs <= fromMs}
            onClick={() => player.seek(marksMs.findLast((markMs) => markMs < nowMs)!)}
          >
            Back
          </button>
          <a
            href={sandboxFragment({ script: past, atMs: nowMs })}
            title="Continue from this moment in the sandbox"
          >
            Take over
          </a>
        </div>
      </div>
      <Transport player={player} fromMs={fromMs} toMs={toMs} />
      <Stage player={player} />
    </div>
  );
}

/** Stays one button throughout, so that it keeps the focus. */
function NextButton({ story, player, stepsDone }: { story: Story; player: Player; stepsDone: number }) {
  const button = (name: string, act: () => void) => (
    <button type="button" id="next" class="primary grow" onClick={act}>
      {name}
    </button>
  );
  if (player.isMoving) return button('Skip to the result', () => player.seek(player.limitMs));
  if (stepsDone < story.steps.length)
    return button(`Run step ${stepsDone + 1} of ${story.steps.length}`, () => player.setPlaying(true));
  const next = STORIES[STORIES.indexOf(story) + 1];
  if (next === undefined) return button('Raft or Paxos?', () => location.assign('#/raft-or-paxos'));
  return button('Next story', () => location.assign(`#/story/${next.name}`));
}

function Lesson({ story }: { story: Story }) {
  return (
    <section class="callout lesson">
      <h2>What to remember</h2>
      <p>{story.lesson}</p>
      {story.sources?.map(({ title, url }) => (
        <a key={url} href={url} rel="noreferrer">
          {title}
        </a>
      ))}
    </section>
  );
}
