/** Replays a counter-example on fresh cores, and tells it: as frames for the playground, as a transcript and as a link. */
import { PLAYGROUND_LINK_VERSION } from '../run/replay.ts';
import { type ExplorerSetup, type MemberView, namesOf, type SentMessage, VERBS } from './model.ts';
import { ExplorerRun, ImpossibleStep, type TakenMove } from './run.ts';

/** A step, and the members after it. The first frame shows the start. */
export interface RunFrame {
  readonly says: string;
  readonly received: SentMessage | undefined;
  readonly events: readonly string[];
  readonly views: readonly MemberView[];
  /** The rule that the step breaks. It ends the run. */
  readonly failure: string | undefined;
}

const HEALING_EVENTS_SHOWN = 12;

/** @throws ImpossibleStep */
export function replay(setup: ExplorerSetup, steps: readonly string[]): RunFrame[] {
  const run = new ExplorerRun(setup);
  const play = (act: () => void) => {
    let failure: string | undefined;
    try {
      act();
    } catch (error) {
      if (error instanceof ImpossibleStep) throw error;
      // An assertion's rule goes first, as in the other failures.
      failure = (error as Error).message.replace(/^(it must hold that )([A-Z]\d[^:]*: )/, '$2$1');
    }
    return { received: undefined, events: [], views: run.members.map((member) => member.view()), failure };
  };
  const frames: RunFrame[] = [
    { ...play(() => run.playScript()), says: setup.scenario.start?.says ?? 'The cluster is new.' },
  ];
  for (const step of steps) {
    if (frames.at(-1)!.failure !== undefined) break;
    const before = run.taken.length;
    const frame = play(() => run.take(step));
    const taken = run.taken.slice(before);
    frames.push({
      ...frame,
      ...(step.endsWith('-heal') ? describeHealing(step, taken) : describeMove(taken[0]!)),
    });
  }
  return frames;
}

export function transcriptOf(frames: readonly RunFrame[]): string[] {
  return frames.flatMap(({ says, received, events, failure }, number) => [
    `${String(number).padStart(2)}  ${says}`,
    ...[...(received ? [received.text] : []), ...events].map((line) => `      ${line}`),
    ...(failure === undefined ? [] : [`Broken: ${failure}`]),
  ]);
}

/** The part of the link that follows the playground's address. */
export function runFragment(
  { scenario, mutant, seeksLostWrite }: ExplorerSetup,
  steps: readonly string[],
): string {
  const options = (mutant ? `&mutant=${mutant.name}` : '') + (seeksLostWrite ? '&until=lost-write' : '');
  return `#/run?v=${PLAYGROUND_LINK_VERSION}&scenario=${scenario.name}${options}&steps=${steps.join('.')}`;
}

function describeHealing(step: string, taken: readonly TakenMove[]) {
  const events = taken.flatMap((move) => move.events).slice(-HEALING_EVENTS_SHOWN);
  return { says: `The faults of ${namesOf(step.replace('-heal', ''))} stop.`, events };
}

function describeMove({ place, move, events: own, sent }: TakenMove) {
  const kinds = [...new Set(sent.map(({ message }) => message.kind))];
  const events = kinds.length === 0 ? own : [...own, `m${place} sends ${kinds.join(' and ')}`];
  if (typeof move !== 'string')
    return { says: `m${place} receives ${move.message.kind} from m${move.from}.`, received: move, events };
  const [verb = '', places = ''] = move.split('-');
  return { says: `m${place} ${VERBS[verb]!.replace('$', namesOf(places))}.`, events };
}
