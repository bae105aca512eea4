/** A script and a moment of its run as a link. Each action is one parameter: `do=TIME.KIND.FIELD.FIELD`. */
import { PLAYGROUND_LINK_VERSION } from '@synod/simulator/run/replay.ts';
import { type HandAction, type HandScript, LINEUPS, type TimedAction } from '../engine/action.ts';
import {
  ACTIONS_MAX,
  CLOCK_PERCENT_MAX,
  CLOCK_PERCENT_MIN,
  SANDBOX_MEMBERS_MAX,
  SANDBOX_MEMBERS_MIN,
  SANDBOX_MS_MAX,
  SANDBOX_OBSERVERS_MAX,
  TEXT_LENGTH_MAX,
} from '../engine/limits.ts';
import { LinkProblem, numberOf, parametersOf, wordOf } from './link-parameters.ts';

export interface SandboxLink {
  readonly script: HandScript;
  readonly atMs: number;
}

type Field = 'place' | 'from' | 'to' | 'percent' | 'key' | 'value';

const FIELDS: Readonly<Record<HandAction['kind'], readonly Field[]>> = {
  kill: ['place'],
  start: ['place'],
  pause: ['place'],
  resume: ['place'],
  isolate: ['place'],
  far: ['place'],
  lead: ['place'],
  cut: ['from', 'to'],
  slow: ['from', 'to'],
  mend: ['from', 'to'],
  clock: ['place', 'percent'],
  blackout: [],
  heal: [],
  put: ['place', 'key', 'value'],
  get: ['place', 'key'],
  peek: ['place', 'key'],
};
const KINDS = Object.keys(FIELDS) as HandAction['kind'][];

export function sandboxFragment({ script, atMs }: SandboxLink): string {
  const { protocol, members, seed, actions } = script;
  const parameters = new URLSearchParams({
    v: `${PLAYGROUND_LINK_VERSION}`,
    protocol,
    members: `${members}`,
    seed: `${seed}`,
  });
  if (script.observers) parameters.set('observers', `${script.observers}`);
  for (const action of actions) parameters.append('do', writeAction(action));
  parameters.set('at', `${Math.floor(atMs)}`);
  return `#/sandbox?${parameters}`;
}

/** @throws LinkProblem */
export function readSandboxLink(query: string): SandboxLink {
  const parameters = parametersOf(query, ['protocol', 'members', 'observers', 'seed', 'do', 'at']);
  const members = numberOf('members', parameters.get('members') ?? '5', {
    min: SANDBOX_MEMBERS_MIN,
    max: SANDBOX_MEMBERS_MAX,
  });
  const observers = numberOf('observers', parameters.get('observers') ?? '0', { max: SANDBOX_OBSERVERS_MAX });
  if (observers > 0 && members !== SANDBOX_MEMBERS_MIN)
    throw new LinkProblem(`A link with observers needs members=${SANDBOX_MEMBERS_MIN}.`);
  const actions = parameters.getAll('do');
  if (actions.length > ACTIONS_MAX) throw new LinkProblem(`A link can have at most ${ACTIONS_MAX} actions.`);
  return {
    script: {
      protocol: wordOf('protocol', parameters.get('protocol') ?? 'raft', LINEUPS),
      members,
      ...(observers > 0 && { observers }),
      seed: numberOf('seed', parameters.get('seed') ?? '18'),
      actions: actions.map((text) => readAction(text, members + observers)).sort((a, b) => a.atMs - b.atMs),
    },
    atMs: numberOf('at', parameters.get('at') ?? '0', { max: SANDBOX_MS_MAX }),
  };
}

function writeAction({ atMs, action }: TimedAction): string {
  const values = action as Partial<Record<Field, string | number>>;
  const fields = FIELDS[action.kind].map((field) =>
    `${values[field]}`.replaceAll('_', '_u').replaceAll('.', '_d'),
  );
  return [atMs, action.kind, ...fields].join('.');
}

function readAction(text: string, members: number): TimedAction {
  const [time = '', name = '', ...values] = text.split('.');
  const kind = wordOf('An action', name, KINDS);
  const fields = FIELDS[kind];
  if (values.length !== fields.length)
    throw new LinkProblem(`The action “${text}” must have the form ${['time', kind, ...fields].join('.')}.`);
  const facts = Object.fromEntries(fields.map((field, i) => [field, readField(field, values[i]!, members)]));
  return {
    atMs: numberOf('The time of an action', time, { max: SANDBOX_MS_MAX }),
    action: { kind, ...facts } as HandAction,
  };
}

function readField(field: Field, escaped: string, members: number): string | number {
  if (field === 'percent')
    return numberOf('A clock’s percent', escaped, { min: CLOCK_PERCENT_MIN, max: CLOCK_PERCENT_MAX });
  if (field !== 'key' && field !== 'value') return numberOf('A member', escaped, { max: members - 1 });
  const text = escaped.replaceAll('_d', '.').replaceAll('_u', '_');
  if (text.length > TEXT_LENGTH_MAX)
    throw new LinkProblem(`A ${field} can have at most ${TEXT_LENGTH_MAX} characters.`);
  if (field === 'key' && text === '') throw new LinkProblem('A key needs at least one character.');
  return text;
}
