/** What `npm run explore` prints of a search, and whether that search has passed. */
import { DEFAULT_PAXOS_LIMITS, DEFAULT_RAFT_LIMITS } from '@synod/consensus';
import { replay, runFragment, transcriptOf } from '@synod/simulator/explorer/counter-example.ts';
import { type ExplorerScenario, namesOf } from '@synod/simulator/explorer/model.ts';
import { mutantNamed } from '@synod/simulator/explorer/planted-bugs.ts';
import { PLAYGROUND_PORT } from '@synod/simulator/run/replay.ts';
import type { SearchJob, SearchNews } from './search-process.ts';

export const count = (number: number): string => Math.round(number).toLocaleString('en-US');

export function describeBounds(scenario: ExplorerScenario): string[] {
  const {
    members = 3,
    voters,
    quorum,
    slowDisks,
    slowMachines,
    cutLinks = [],
    limits = {},
    caps = {},
    start,
    heals,
  } = scenario;
  const budgets = Object.entries(scenario.budgets).map(([name, times]) => {
    const [places = '', ...move] = name.split('-');
    return `${times} × ${move.join('-')} at ${namesOf(places)}`;
  });
  const isRaft = scenario.protocol === 'raft';
  const cluster = [
    `${members} members`,
    voters && `voters ${namesOf(voters)}`,
    quorum && `quorums of ${quorum.phase1} and ${quorum.phase2}`,
    isRaft && scenario.hasPreVote && 'pre-vote',
    scenario.hasTimers && 'real timers',
    slowDisks && `unsynced writes at ${namesOf(slowDisks)}`,
    slowMachines && `slow applying at ${namesOf(slowMachines)}`,
    ...cutLinks.map(([one, other]) => `no link between m${one} and m${other}`),
    ...Object.entries(limits)
      .filter(([name]) => name in (isRaft ? DEFAULT_RAFT_LIMITS : DEFAULT_PAXOS_LIMITS))
      .map(([name, value]) => `${name} ${value}`),
    ...Object.entries(caps).map(([name, value]) => `${name} capped at ${value}`),
  ];
  return [
    `    bounds   ${cluster.filter(Boolean).join('; ')}`,
    ...(start ? [`    start    ${start.says}`] : []),
    `    moves    ${budgets.join('; ') || 'only deliveries'}`,
    ...(heals?.length ? [`    heals    with ${heals.map(namesOf).join('; with ')}`] : []),
  ];
}

/** `isHunt`: the search passes if it finds its planted bug. */
export function judge(
  job: SearchJob,
  news: SearchNews,
  isHunt: boolean,
): { hasPassed: boolean; lines: string[] } {
  const { scenario, mutant } = job;
  const { verdict, counterExample } = news;
  const setup = { ...job, mutant: mutantNamed(mutant) };
  const frames = counterExample && replay(setup, counterExample);
  const failure = frames?.at(-1)?.failure;
  if (isHunt && failure !== undefined)
    return {
      hasPassed: true,
      lines: [`${mutant}: found at step ${frames!.length - 1} of ${scenario.name}`, `    ${failure}`],
    };
  const hasPassed = verdict === 'exhausted' && !isHunt;
  const result = `${isHunt ? 'NOT FOUND, ' : ''}${hasPassed ? verdict : verdict.toUpperCase()}`;
  const lines = [
    `${scenario.name}${mutant ? ` with ${mutant}` : ''}: ${result}. ${count(news.states)} states, ${count(news.situations)} situations, ` +
      `depth ${news.depth}, ${news.seconds.toFixed(1)} s, ${count(news.memoryMiB)} MiB`,
    ...describeBounds(scenario),
    ...Object.entries(news.cut).map(
      ([cap, steps]) => `    cut off  ${count(steps)} steps by the cap on ${cap}`,
    ),
  ];
  if (verdict === 'unfinished' && news.memoryMiB <= job.memoryMiB)
    lines.push(
      '    Its runs seem to have no end. A core keeps raising a counter, or the scenario needs a cap.',
    );
  else if (verdict === 'unfinished')
    lines.push(
      `    It stopped at the limit of ${count(job.memoryMiB)} MiB, with ${count(news.waiting)} states waiting. Raise --memory.`,
    );
  if (verdict === 'exhausted' && job.seeksLostWrite)
    lines.push(`    No write is lost here. To try all scenarios, add the word ${scenario.protocol}.`);
  if (verdict === 'empty')
    lines.push(
      `    No run has these events or moves: ${news.unreached.join('; ')}. A core is stuck, or the scenario needs larger budgets.`,
    );
  if (frames !== undefined)
    lines.push(
      '',
      ...transcriptOf(frames),
      ...(failure === undefined
        ? [
            'Fresh cores break no rule in this run. So a core keeps state outside its fields, where fingerprints miss it.',
          ]
        : []),
      '',
      'To step through it, start `npm run playground` and open',
      `http://127.0.0.1:${PLAYGROUND_PORT}/${runFragment(setup, counterExample!)}`,
      '',
    );
  return { hasPassed, lines };
}
