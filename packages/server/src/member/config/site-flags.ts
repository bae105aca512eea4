/** `--zone`, `--leader-rank`, `--witness`, `--observe` and `--workers`, and the flags that a witness or an observer must not have. */
import { availableParallelism } from 'node:os';
import { refuse } from '../../base/flags/config-problem.ts';
import { booleanOf, countOf, invalid, urlsOf } from '../../base/flags/flag-values.ts';
import type { MemberConfig } from '../../host/member-config.ts';
import { FLAGS, type WorkingFlagName } from './flags.ts';
import type { Values } from './values.ts';

const NO_CLIENTS = 'a witness serves no clients. For its health and metrics, use --listen-metrics-urls';
const PORTS_OF_WITNESS = ['listen-peer-urls', 'listen-metrics-urls'];

export function siteFlags(
  values: Values,
): Pick<MemberConfig, 'zone' | 'leaderRank' | 'isWitness' | 'observe' | 'workers'> {
  const zone = values.of('zone');
  if (!/^[\w.-]{0,63}$/.test(zone.text))
    invalid(zone, 'it must have at most 63 letters, digits, dots, hyphens and underscores');
  const isWitness = booleanOf(values.of('witness'));
  const leaderRank = isWitness ? 0 : countOf(values.of('leader-rank'), 0);
  if (isWitness) refuseContradictions(values);
  const workers = workersOf(values);
  return {
    leaderRank,
    // Neither has work for them, and both share their settings with the members.
    ...(workers > 0 && !isWitness && !values.hasText('observe') && { workers }),
    ...(zone.text !== '' && { zone: zone.text }),
    ...(isWitness && { isWitness }),
    ...observeFlag(values),
  };
}

const WORKERS_MAX = 64;
/** Each takes memory, and the disk limits what more could do. */
const AUTOMATIC_WORKERS_MAX = 4;

function workersOf(values: Values): number {
  const given = values.of('workers');
  if (given.text === 'auto') return Math.min(availableParallelism() - 1, AUTOMATIC_WORKERS_MAX);
  if (!/^\d+$/.test(given.text)) invalid(given, 'it must be a number, or auto');
  return countOf(given, 0, WORKERS_MAX);
}

const FOUNDS = 'an observer neither founds nor joins the membership. Leave the flag out';
const NOT_FOR_OBSERVERS: Partial<Record<WorkingFlagName, string>> = {
  witness: 'an observer has no vote. Leave one of them out',
  'initial-cluster': FOUNDS,
  'discovery-srv': FOUNDS,
  'discovery-endpoints': FOUNDS,
  'force-new-cluster': 'an observer cannot go on alone. Run synod recover at a member',
  'backup-target': 'an observer has only a part of the data. Give it to the members',
};

function observeFlag(values: Values): Pick<MemberConfig, 'observe'> {
  if (!values.hasText('observe')) return {};
  for (const [name, reason] of Object.entries(NOT_FOR_OBSERVERS) as [WorkingFlagName, string][])
    if (FLAGS[name].kind === 'boolean' ? booleanOf(values.of(name)) : values.hasText(name))
      refuse(`${values.of(name).origin} contradicts --observe: ${reason}.`);
  return { observe: { urls: urlsOf(values.of('observe')) } };
}

function refuseContradictions(values: Values): void {
  const contradict = (name: WorkingFlagName, reason: string): never =>
    refuse(`${values.of(name).origin} contradicts --witness: ${reason}.`);
  for (const name of Object.keys(values.known) as WorkingFlagName[]) {
    const isForClients = /^(listen-.*|advertise-client)-urls$/.test(name) && !PORTS_OF_WITNESS.includes(name);
    if (isForClients && values.hasText(name)) contradict(name, NO_CLIENTS);
  }
  if (values.hasText('leader-rank') && countOf(values.of('leader-rank'), 0) > 0)
    contradict('leader-rank', 'a witness has rank 0. Leave the flag out');
  if (values.hasText('backup-target'))
    contradict('backup-target', 'a witness has no files to back up. Give it to the other members');
  if (booleanOf(values.of('force-new-cluster')))
    contradict(
      'force-new-cluster',
      'a witness cannot go on alone. Start it with the flags of an ordinary member',
    );
}
