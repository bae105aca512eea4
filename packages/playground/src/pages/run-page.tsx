/** A counter-example, step by step. It comes from a link, or from a search that runs in this page. */
import { type RunFrame, replay } from '@synod/simulator/explorer/counter-example.ts';
import type { ExplorerScenario, ExplorerSetup } from '@synod/simulator/explorer/model.ts';
import { explore, type SearchReport } from '@synod/simulator/explorer/search.ts';
import type { ComponentChildren } from 'preact';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { readRunLink } from '../links/run-link.ts';
import { FrameStage } from '../stage/frame-stage.tsx';
import { setupOf } from '../stories/lesson-setup.ts';
import type { RuleLesson } from '../stories/rule-lessons.ts';
import { Choice } from './choice.tsx';

/** The page answers between two such pieces of a search. */
const STATES_A_PIECE = 200;
const SWITCH = [
  [true, 'Rule on'],
  [false, 'Rule off'],
] as const;

export function RunPage({ query }: { query: string }) {
  const [{ setup, frames }] = useState(() => readRunLink(query));
  return (
    <Steps scenario={setup.scenario} frames={frames}>
      <h1>{frames.at(-1)!.failure === undefined ? 'This run breaks no rule' : 'A counter-example'}</h1>
      <p class="muted">{setup.mutant ? `The planted bug: ${setup.mutant.what}.` : 'No bug is planted.'}</p>
    </Steps>
  );
}

export function LessonPage({ lesson }: { lesson: RuleLesson }) {
  const [isOn, setOn] = useState(false);
  const setup = useMemo(() => setupOf(lesson, isOn), [lesson, isOn]);
  const report = useSearch(setup);
  const steps = report?.verdict === 'broken' ? report.counterExample : undefined;
  const frames = useMemo(() => replay(setup, steps ?? []), [setup, steps]);
  const ending = steps && (
    <section class="callout lesson">
      <h2>Why the rule exists</h2>
      <p>{lesson.reason}</p>
      <a href="#/why">Try another rule</a>
    </section>
  );
  return (
    <Steps scenario={setup.scenario} frames={frames} ending={ending}>
      <h1>{lesson.rule}</h1>
      <p class="muted">Without this rule, {lesson.mistake}</p>
      <Choice label="Rule" value={isOn} options={SWITCH} choose={setOn} />
      <div role="status">{describe(report)}</div>
    </Steps>
  );
}

function useSearch(setup: ExplorerSetup): SearchReport | undefined {
  const [newest, setNewest] = useState<{ setup: ExplorerSetup; report: SearchReport }>();
  useEffect(() => {
    const reports = explore(setup, STATES_A_PIECE);
    const timer = setInterval(() => {
      const { done, value } = reports.next();
      if (done) clearInterval(timer);
      else setNewest({ setup, report: value });
    });
    return () => clearInterval(timer);
  }, [setup]);
  return newest?.setup === setup ? newest.report : undefined;
}

function describe(report: SearchReport | undefined): string {
  const states = (report?.states ?? 0).toLocaleString('en');
  if (report === undefined || report.verdict === 'unfinished') return `Searching: ${states} states so far.`;
  if (report.counterExample === undefined)
    return `No write is lost in any of this scenario’s ${states} states.`;
  return `The shortest run that loses a write has ${report.counterExample.length} steps.`;
}

interface StepsProps {
  readonly scenario: ExplorerScenario;
  readonly frames: readonly RunFrame[];
  /** Shown after the last step. */
  readonly ending?: ComponentChildren;
  /** The heading. */
  readonly children: ComponentChildren;
}

function Steps({ scenario, frames, ending, children }: StepsProps) {
  const [shown, show] = useState(frames[0]);
  const at = Math.max(0, frames.indexOf(shown!));
  const last = frames.length - 1;
  const columns = Math.max(3, ...frames.flatMap(({ views }) => views.map(({ log }) => log.length)));
  const told = useRef<HTMLDivElement>(null);
  useEffect(() => {
    told.current?.scrollTo({ top: told.current.querySelectorAll('li')[at]!.offsetTop });
  }, [at]);
  return (
    <div class="workbench story counter-example">
      <div class="panel card">
        <header>{children}</header>
        <div class="told" ref={told} aria-live="polite">
          <ol class="steps">
            {[...frames.slice(0, at + 1).entries()].map(([number, { says, events }]) => (
              <li key={number} data-number={number} data-age={at - number}>
                <p>{says}</p>
                {events.length > 0 && <p class="outcome">{events.join('. ')}.</p>}
              </li>
            ))}
          </ol>
          {at === last && ending}
        </div>
        {last > 0 && (
          <div class="row">
            <button type="button" class="primary grow" onClick={() => show(frames[at + 1])}>
              {at < last ? `Run step ${at + 1} of ${last}` : 'Start again'}
            </button>
            <button type="button" disabled={at === 0} onClick={() => show(frames[at - 1])}>
              Back
            </button>
          </div>
        )}
      </div>
      <FrameStage scenario={scenario} frame={frames[at]!} columns={columns} />
    </div>
  );
}
