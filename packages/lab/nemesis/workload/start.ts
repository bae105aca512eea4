/** Starts all clients of the workload, and gives the verdict at the end. */
import { PHASES } from '../verdict/attendance.ts';
import type { KeyChange } from '../verdict/change-log.ts';
import { RisingRule } from '../verdict/rising-rule.ts';
import { Actor, roundedNowMs } from './actor.ts';
import { awaitDeletions } from './blocking-reads.ts';
import { changeInBulk } from './bulk.ts';
import { chronicle, compactRegularly } from './chronicle.ts';
import { CONSUL, ETCD3, SDK, ZOOKEEPER } from './drivers.ts';
import { Leases } from './leases.ts';
import { campaign, contendForConsulLock, contendForLock } from './locks.ts';
import { readBack } from './read-back.ts';
import { CONSUL_CALLS, ETCD3_CALLS, SDK_CALLS, ZOOKEEPER_CALLS } from './register-calls.ts';
import { REGISTER_PREFIX, Registers } from './registers.ts';
import { Stage } from './stage.ts';
import { Stores } from './stores.ts';
import { CONSUL_BANK, SDK_BANK, transfer } from './transfers.ts';
import { TreeSessions } from './tree-sessions.ts';
import { watch, writeBallast } from './watches.ts';
import type { Verdict, Workload, WorkloadOptions } from './workload.ts';

export async function startWorkload(options: WorkloadOptions): Promise<Workload> {
  const stage = new Stage(options);
  const { findings, attendance } = stage;
  const shared = {
    keys: new Registers(REGISTER_PREFIX),
    znodes: new Registers('/register-'),
    leases: new Leases(stage),
  };
  const stores = options.everything ? new Stores(stage) : undefined;
  await stores?.prepare();
  const mark = (event: object): void => {
    stage.record({ ...event, at: roundedNowMs(), time: new Date() });
    stage.flush();
  };
  const observe = (changes: readonly KeyChange[]): void => {
    shared.leases.observe(changes);
    for (const change of changes)
      if (change.key.startsWith(REGISTER_PREFIX)) stage.log.expectFirstUse(change);
  };
  const end = new AbortController();
  let place = 0;
  void chronicle(() => new Actor(stage, SDK, { place: place++, roams: true }), observe, end.signal);
  void findings.violated.then(mark);
  mark({ phase: attendance.phase });
  employClients(stage, shared);
  for (const place of options.addresses().keys()) stores?.employ(place);
  return {
    enter(phase) {
      attendance.phase = phase;
      mark({ phase });
    },
    useNewFeatures: () => stores?.employOfVersion5(),
    hasEnough: () => attendance.shortfalls(attendance.phase).length === 0,
    lacking: () => attendance.shortfalls(attendance.phase),
    note(event) {
      if (event.clocksWrong !== undefined)
        stage.clocksWrongUntilMs = event.clocksWrong ? Number.POSITIVE_INFINITY : performance.now();
      mark(event);
    },
    async audit() {
      await stores?.audit(stage.random.below(options.addresses().length));
    },
    violated: findings.violated,
    async finish() {
      const tooFew = PHASES.flatMap((phase) => attendance.shortfalls(phase));
      stage.stopping.abort();
      await Promise.race([
        findings.violated,
        Promise.all(stage.loops).then(() => Promise.all([readBack(stage, shared), stores?.readBack()])),
      ]);
      end.abort();
      stage.flush();
      return verdictOf(stage, tooFew);
    },
  };
}

function employClients(
  stage: Stage,
  { keys, znodes, leases }: { keys: Registers; znodes: Registers; leases: Leases },
): void {
  const fenceOf = (name: string): RisingRule =>
    new RisingRule(stage.findings, 'fence', `the fence of ${name}`);
  const fences = {
    lock: fenceOf('the lock'),
    election: fenceOf('the leader'),
    consul: fenceOf("Consul's lock"),
  };
  const sessions = new TreeSessions();
  for (const place of stage.options.addresses().keys()) {
    const [staying, roaming] = [{ place }, { place, roams: true }];
    for (const readShare of [1, 1, 0.3, 0.3])
      keys.employ(new Actor(stage, SDK, staying), SDK_CALLS, readShare);
    keys.employ(new Actor(stage, SDK, roaming), SDK_CALLS, 0.4);
    keys.employ(new Actor(stage, ETCD3, staying), ETCD3_CALLS, 0.6);
    keys.employ(new Actor(stage, CONSUL, staying), CONSUL_CALLS, 0.5);
    znodes.employ(new Actor(stage, ZOOKEEPER, staying), ZOOKEEPER_CALLS, 0.4);
    if (place % 2 === 0) transfer(new Actor(stage, SDK, staying), SDK_BANK);
    else transfer(new Actor(stage, CONSUL, staying), CONSUL_BANK);
    contendForLock(new Actor(stage, SDK, roaming), fences.lock);
    campaign(new Actor(stage, SDK, staying), fences.election);
    contendForConsulLock(new Actor(stage, CONSUL, staying), fences.consul);
    for (let i = 0; i < 2; i++) leases.employ(new Actor(stage, ETCD3, staying));
    watch(new Actor(stage, ETCD3, staying));
    sessions.employ(new Actor(stage, ZOOKEEPER, roaming));
  }
  awaitDeletions(new Actor(stage, CONSUL, { place: 1 }));
  changeInBulk(new Actor(stage, SDK, { place: 2, roams: true }));
  writeBallast(new Actor(stage, SDK, { place: 0, roams: true }));
  stage.loops.push(compactRegularly(new Actor(stage, ETCD3, { place: 0, roams: true })));
}

function verdictOf({ findings, attendance, unknown }: Stage, tooFew: readonly string[]): Verdict {
  const violations = [...findings.violations];
  // A violation ends the run early, so its later phases are empty.
  const shortfalls = [...findings.shortfalls, ...(violations.length === 0 ? tooFew : [])];
  const passed = violations.length + shortfalls.length === 0;
  return {
    passed,
    judged: findings.judged,
    unknown,
    succeeded: attendance.succeeded,
    violations,
    shortfalls,
  };
}
