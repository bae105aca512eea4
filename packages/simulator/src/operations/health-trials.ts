/** Checks the health of the cluster in both directions: it says so if clients keep failing, and what it calls safe is safe. */
import { type LinkKind, linkKindOf } from '@synod/consensus';
import { groupsModule, isSpare, placementsModule } from '@synod/coordination';
import { failuresIn } from '@synod/coordination/control/departure-rules.ts';
import { isOn, Survey } from '@synod/coordination/control/survey.ts';
import { groupsNeedingZones, wrongClocks } from '@synod/coordination/control/weak-spots.ts';
import { require } from '../model/rule-broken.ts';
import type { ManagedMachine } from './managed-machine.ts';
import type { OperatedCluster } from './operated-cluster.ts';
import type { GroupWriter } from './writer.ts';

/** Health may be green this long while every write to a group fails. */
const GREEN_MS_MAX = 12_000;
/** Writes that have failed for so long make the watch ask. */
const FAILING_MS = 8_000;
/** After a fault that a majority does not share, writes must work again within this time. */
const FAIL_OVER_MS = 15_000;

/** HE1. Runs for ever. */
export async function watchHealth(cluster: OperatedCluster): Promise<void> {
  const greenSinceMs = new Map<GroupWriter, number>();
  for (; ; await cluster.time.sleep(1_000)) {
    const isFailing = (writer: GroupWriter): boolean =>
      !writer.isStopped && writer.hosts.length > 0 && cluster.nowMs - writer.workedMs > FAILING_MS;
    const askedMs = cluster.nowMs;
    const survey = cluster.writers.some(isFailing) ? await surveyOf(cluster) : undefined;
    for (const writer of cluster.writers) {
      if (survey === undefined || !isGreen(survey) || !isFailing(writer)) greenSinceMs.delete(writer);
      else if (!greenSinceMs.has(writer)) greenSinceMs.set(writer, cluster.nowMs);
      require(askedMs - (greenSinceMs.get(writer) ?? askedMs) < GREEN_MS_MAX, 'HE1', () =>
        `health is green, and no write to ${writer.title} has worked for ${(cluster.nowMs - writer.workedMs).toFixed(0)} ms`);
    }
  }
}

/** For a cluster that has healed and settled. Leaves it harmed. */
export async function tryHealth(cluster: OperatedCluster): Promise<void> {
  const { random } = cluster;
  let survey: Survey | undefined;
  const turnGreen = async () => {
    survey = await surveyOf(cluster);
    // Autopilot may have promoted a spare during the survey.
    const isFresh = survey?.voters.length === cluster.votersOf(undefined).length;
    return isFresh && isGreen(survey!) ? undefined : 'health does not turn green';
  };
  await cluster.insist('HE1', turnGreen, FAIL_OVER_MS);
  checkClocks(cluster, survey!);
  const zones = [...groupsNeedingZones(survey!)].map(([zone, needing]) => {
    const warned = needing.map(({ name }) => name);
    const machines = cluster.listed.filter((host) => host.zone === zone);
    const hasMajority = (voters: ManagedMachine[]): boolean =>
      2 * voters.filter((host) => host.zone === zone).length >= voters.length;
    return {
      isSuspect: cluster.living.some((name) => !warned.includes(name) && hasMajority(cluster.votersOf(name))),
      trial: () => switchOff(cluster, 'HE3', machines, warned),
    };
  });
  const suspect = zones.find(({ isSuspect }) => isSuspect);
  const spares = cluster.listed.filter((host) => isSpare(cluster.factsOf(host)!));
  const placements = cluster.lineage.machine.state(placementsModule);
  const canHostMajority = placements.takers().filter(({ isLearner }) => !isLearner).length >= 3;
  const trials = [
    () => dropLargePackets(cluster),
    () => breakAllConnections(cluster),
    ...(zones.length > 0 ? [random.pick(zones).trial, random.pick(zones).trial] : []),
  ];
  if (suspect !== undefined) await suspect.trial();
  else if (spares.length > 1 && canHostMajority) await switchOff(cluster, 'H10', spares, []);
  else await random.pick(trials)();
}

async function surveyOf(cluster: OperatedCluster): Promise<Survey | undefined> {
  const answer = await cluster.ask(cluster.random.pick(cluster.serving), (at) => cluster.survey(at));
  return answer instanceof Survey ? answer : undefined;
}

/** `synod health` has further reasons to fail. */
function isGreen(survey: Survey): boolean {
  return (
    failuresIn({ survey, without: [], ofCapabilities: [] }).length === 0 &&
    survey.groups.every((group) =>
      survey.listed.every((member) => !isOn(group, member.id) || group.current.includes(member)),
    )
  );
}

function checkClocks(cluster: OperatedCluster, survey: Survey): void {
  const wrong = cluster.listed
    .filter(({ wallClockAheadMs }) => wallClockAheadMs !== 0)
    .map(({ id }) => id as string);
  const named = wrongClocks(survey).map(({ member }) => member.id);
  if (2 * wrong.length >= cluster.listed.length) return;
  require(named.sort().join() === wrong.sort().join(), 'HE3', () =>
    `health names the clocks of [${named}], and those of [${wrong}] are wrong`);
  if (wrong.length > 0) cluster.count('wrongClocks');
}

function activeWriters({ writers, living }: OperatedCluster): GroupWriter[] {
  return writers.filter(({ name }) => name === undefined || living.includes(name));
}

/** Every group goes on without these machines, unless health has warned of that. */
async function switchOff(
  cluster: OperatedCluster,
  rule: string,
  machines: readonly ManagedMachine[],
  warned: readonly string[],
): Promise<void> {
  const names = machines.map(({ place }) => `m${place}`);
  cluster.note(`switches ${names} off`);
  for (const machine of machines) machine.switchOff();
  cluster.count(rule === 'H10' ? 'sparesOff' : 'zonesOff');
  // A cluster of one voter needs no warning.
  if (cluster.votersOf(undefined).length < 2) return;
  for (const writer of activeWriters(cluster).filter(({ name }) => !warned.includes(name ?? '0')))
    await demandWrite(cluster, rule, writer, `without ${names}`, () => writer.hosts);
}

/** W8. */
async function dropLargePackets(cluster: OperatedCluster): Promise<void> {
  const writer = cluster.random.pick(activeWriters(cluster));
  const voters = cluster.votersOf(writer.name);
  const leader = voters.find((host) => host.memberOf(writer.name)?.knownLeader === host.id);
  if (leader === undefined || voters.length < 3) return;
  const others = () => writer.hosts.filter((host) => host !== leader);
  cluster.note(`makes m${leader.place} drop large packets, as the leader of ${writer.title}`);
  cluster.count('largePackets');
  cluster.world.network.obstruct(leader.place, 'largePackets');
  await writer.write(others()[0], true);
  await demandWrite(cluster, 'W8', writer, `while m${leader.place} drops large packets`, others);
}

/** No leader can commit, and heartbeats still pass. The watch of HE1 must see that. */
async function breakAllConnections(cluster: OperatedCluster): Promise<void> {
  const { name } = cluster.random.pick(activeWriters(cluster));
  const number = name === undefined ? 0 : cluster.lineage.machine.state(groupsModule).named(name)!.number;
  const kind: LinkKind = linkKindOf('consensus', number as never, false);
  cluster.note(`breaks all connections of the kind ${kind}`);
  cluster.count('connections');
  for (const { place } of cluster.hosts) cluster.world.network.obstruct(place, kind);
  await cluster.time.sleep(FAILING_MS + GREEN_MS_MAX + 4_000);
}

function demandWrite(
  cluster: OperatedCluster,
  rule: string,
  writer: GroupWriter,
  when: string,
  hosts: () => ManagedMachine[],
): Promise<void> {
  const attempt = async () =>
    (await writer.write(cluster.random.pick(hosts()))) ? undefined : `${writer.title} takes no write ${when}`;
  return cluster.insist(rule, attempt, FAIL_OVER_MS);
}
