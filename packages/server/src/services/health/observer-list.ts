/** The roster joined with what the leader has heard, and the calls behind `synod observer`. Runs at members only. */

import { HOPS_MAX } from '@synod/consensus';
import { type ObserverFacts, observersModule } from '@synod/coordination/observers/observers-module.ts';
import type { ObserverPresence, ObserverSighting } from '@synod/coordination/service/observers/sighting.ts';
import { ignoreTimeout } from '@synod/coordination/waiting/waits.ts';
import type { ListedObserver, ObserverState } from '@synod/dashboard/glance/observer-tree.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { UNREF } from '@synod/runtime/time/waiting.ts';
import { membersOf } from '../../host/health.ts';
import type { Host } from '../../host/host.ts';
import { parseJsonInput } from '../../host/json-input.ts';
import { answered, type OwnCall, OwnCallError } from '../../host/own-calls.ts';
import { submit } from '../../host/service-calls.ts';

/** Under full load, a sound observer is some hundred entries behind. */
const LAG_MAX = 5_000;
const LEADER_TIMEOUT_MS = 3_000;

export interface ObserverCensus extends ObserverPresence {
  readonly members: readonly { readonly id: string; readonly name: string }[];
  readonly roster: readonly ObserverFacts[];
}

export async function listObservers({ observers, service }: Host): Promise<ListedObserver[]> {
  if (observers.roster.size === 0) return [];
  const survey = () => new Promise<ObserverPresence | string>((done) => observers.survey(done));
  const heard =
    service.hasLeader &&
    (await UNREF.withTimeout(survey(), LEADER_TIMEOUT_MS, 'the survey').catch(ignoreTimeout));
  return listedIn({
    members: await membersOf(service),
    roster: observers.roster.list(),
    ...(typeof heard === 'object' ? heard : { sightings: [], absent: [] }),
  });
}

/** In the order of their names. */
export function listedIn({ members, roster, sightings, absent }: ObserverCensus): ListedObserver[] {
  const enrolled = new Map(roster.map((facts) => [facts.id, facts]));
  const seen = new Map(sightings.map((sighting) => [sighting.id, sighting]));
  const memberNames = new Map(members.map(({ id, name }) => [id, name || id]));
  const topOf = (id = '', hops = 0): string | undefined =>
    memberNames.get(id) ?? (hops < HOPS_MAX ? topOf(seen.get(id)?.parent, hops + 1) : undefined);
  const listed = [...new Set([...enrolled.keys(), ...seen.keys()])].map((id): ListedObserver => {
    const { name = id, zone = '', clientUrls = [] } = enrolled.get(id) ?? {};
    const facts = { id, name, zone, clientUrls };
    const sighting = seen.get(id);
    if (sighting === undefined) return { ...facts, state: absent.includes(id) ? 'absent' : 'unknown' };
    const { parent, level, lag, version, trouble } = sighting;
    return {
      ...facts,
      state: enrolled.has(id) ? stateOf(sighting) : 'joining',
      parent: memberNames.get(parent) ?? enrolled.get(parent)?.name ?? parent,
      member: topOf(parent),
      level,
      lag,
      version,
      trouble: trouble === '' ? undefined : (parseJsonInput(trouble) as ListedObserver['trouble']),
    };
  });
  const { compare } = new Intl.Collator('en', { numeric: true });
  // The leader still has the last sighting of one that has just left.
  return listed
    .filter(({ state, lag }) => state !== 'joining' || lag !== 0)
    .sort((a, b) => compare(a.name, b.name));
}

function stateOf({ hasLeader, lag, trouble }: ObserverSighting): ObserverState {
  if (!hasLeader) return 'leaderless';
  if (lag > LAG_MAX) return 'lagging';
  return trouble === '' ? 'current' : 'troubled';
}

export function findObserver({ observers: { roster } }: Host, nameOrId: string): ObserverFacts | undefined {
  return roster.named(nameOrId) ?? roster.observer(nameOrId.padStart(16, '0'));
}

export function observerActions(host: Host) {
  return {
    list: async (_: object) => ({ observers: await listObservers(host) }),
    remove: ({ name }: { readonly name: string }, { caller }: OwnCall) => removeObserver(host, name, caller),
  };
}

async function removeObserver(
  host: Host,
  given: string,
  caller: OwnCall['caller'],
): Promise<Pick<ObserverFacts, 'id' | 'name'>> {
  const found = findObserver(host, given);
  if (found === undefined)
    throw new OwnCallError(
      STATUS.notFound,
      `there is no observer ${JSON.stringify(given)}: see \`synod observer list\``,
    );
  if (await forgetIfAbsent(host, found, caller)) return { id: found.id, name: found.name };
  throw new OwnCallError(
    STATUS.failedPrecondition,
    `the observer ${JSON.stringify(found.name)} may still run, and would enrol again. Stop it, and wait until \`synod observer list\` calls it absent`,
  );
}

/** False also for one that has not had time to report, since its enrolment or an election. */
export async function isAbsent(host: Host, { id }: Pick<ObserverFacts, 'id'>): Promise<boolean> {
  return (await listObservers(host)).find((one) => one.id === id)?.state === 'absent';
}

/** Resolves to whether it did. Rejects with OwnCallError. */
export async function forgetIfAbsent(
  host: Host,
  { id, life }: ObserverFacts,
  caller: OwnCall['caller'],
): Promise<boolean> {
  if (!(await isAbsent(host, { id }))) return false;
  return answered(
    await submit(host.service, observersModule, { module: 'observers', kind: 'forget', id, life }, caller),
  ).isDone;
}
