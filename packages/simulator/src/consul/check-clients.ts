/** The users of a simulated catalogue: services that report their health, members that run checks, and readers that block. */
import {
  type CatalogueCommand,
  type CatalogueStep,
  type CheckRun,
  type CheckStatus,
  type CoordinationMember,
  catalogueModule,
  decodeCheckRenewalAnswer,
  encodeCheckRenewal,
  key,
  NO_FLAGS,
  serviceTopic,
  sessionId,
} from '@synod/coordination';
import { batchesModule } from '@synod/coordination/batches/batches-module.ts';
import { BlockingRead } from '@synod/coordination/recipes/blocking-read.ts';
import { sessionsModule } from '@synod/coordination/sessions/sessions-module.ts';
import type { SimulatedMember } from '../members/simulated-member.ts';
import { require } from '../model/rule-broken.ts';
import { SeededRandom } from '../random/seeded-random.ts';
import type { World } from '../run/world.ts';
import { check, setNode, setService } from './catalogue-facts.ts';
import { describeChecks, type ReferenceCatalogue } from './reference-catalogue.ts';

const NODE = 'app';
const SERVICE = 'web';
const TTL_MS = 2_000;
const DEREGISTER_AFTER_MS = 3_000;
const STATUSES: readonly CheckStatus[] = ['passing', 'passing', 'warning', 'critical', 'critical'];
export const TTL_CHECKS = ['ttl-1', 'ttl-2', 'ttl-3', 'ttl-4'];
/** An instance that is registered from outside, with several checks that nobody runs. */
const EXTERNAL = 'external';
const EXTERNAL_CHECKS = ['external-1', 'external-2', 'external-3'];

interface Reader {
  /** Where its read waits. Undefined: it has none. */
  life: CoordinationMember | undefined;
  index: number;
  answer: string;
}

export class CheckClients {
  /** How services with a TTL report: late and with any status, passing and in time, or not at all. */
  habit: 'erratic' | 'steady' | 'silent' = 'erratic';
  /** What a member finds when it runs a check. */
  finding: (member: SimulatedMember) => CheckStatus = () => this.random.pick(STATUSES);
  readonly readers: Reader[] = [];
  private readonly world: World;
  private readonly reference: ReferenceCatalogue;
  private readonly random: SeededRandom;
  private sessionCount = 0;

  constructor(world: World, reference: ReferenceCatalogue, seed: number) {
    this.world = world;
    this.reference = reference;
    this.random = new SeededRandom(seed, 'check clients');
  }

  start(): void {
    const { random, world } = this;
    const any = (): SimulatedMember => random.pick(world.members);
    // Many words come just as their check expires, or just after each other.
    const pauseMs = (): number =>
      this.habit === 'erratic' ? random.pick([0, 0, TTL_MS, TTL_MS, 3 * TTL_MS]) + random.below(600) : 300;
    for (const id of TTL_CHECKS) this.repeat(pauseMs, any, (life) => this.tell(life, id));
    this.repeat(
      () => 1_000,
      any,
      (life) => this.createSession(life, random.pick(TTL_CHECKS)),
    );
    this.repeat(
      () => random.below(600),
      any,
      (life) => this.useExternal(life),
    );
    for (const member of world.members) {
      this.repeat(
        () => 1_000,
        () => member,
        (life) => this.runChecks(member, life),
      );
      const reader: Reader = { life: undefined, index: 0, answer: '' };
      this.readers.push(reader);
      this.repeat(
        () => random.below(200),
        any,
        (life) => this.read(life, reader),
      );
    }
  }

  private repeat(
    pauseMs: () => number,
    where: () => SimulatedMember,
    job: (life: CoordinationMember) => void,
  ): void {
    this.world.queue.after(1 + pauseMs(), () => {
      const member = where();
      member.run(() => member.life && job(member.life));
      this.repeat(pauseMs, where, job);
    });
  }

  /** As a member serves a client's word: the leader's clock first, then the log if need be. */
  private tell(life: CoordinationMember, id: string): void {
    if (this.habit === 'silent') return;
    if (life.machine.state(catalogueModule).check(NODE, id) === undefined) {
      this.register(life, id, { ttlMs: TTL_MS, deregisterAfterMs: DEREGISTER_AFTER_MS });
      return;
    }
    const word = {
      node: NODE,
      id,
      status: this.habit === 'steady' ? 'passing' : this.random.pick(STATUSES),
    } as const;
    const sent = this.reference.now();
    // An expired check is critical already, so such a word changes nothing.
    const done = (): void => void (word.status !== 'critical' && this.reference.acknowledged(id, sent));
    life.service.tellLeader(catalogueModule, encodeCheckRenewal(word), {
      complete: (told) => {
        if (told.kind !== 'leaderTold') return;
        if (decodeCheckRenewalAnswer(told.content) === 'renewed') done();
        else
          submit(
            life,
            { module: 'catalogue', kind: 'report', assignment: 0, reports: [{ ...word, output: '' }] },
            done,
          );
      },
    });
  }

  private register(
    life: CoordinationMember,
    id: string,
    times: Pick<CheckRun, 'ttlMs' | 'deregisterAfterMs'>,
  ): void {
    const home = life.service.memberId;
    const steps: CatalogueStep[] = [
      setNode(home, { member: home }),
      setNode(NODE),
      setService(NODE, 'keeps the node'),
      setService(NODE, id, { name: SERVICE }),
      {
        kind: 'setCheck',
        check: check(NODE, id, { serviceId: id, run: { home, isMovable: true, ...times } }),
        keepsStatus: true,
      },
    ];
    submit(life, { module: 'catalogue', kind: 'change', steps });
  }

  /** Each member is the home of one check. */
  private runChecks(member: SimulatedMember, life: CoordinationMember): void {
    const catalogue = life.machine.state(catalogueModule);
    if (catalogue.check(NODE, member.id) === undefined)
      this.register(life, member.id, { ttlMs: 0, deregisterAfterMs: 0 });
    const status = this.finding(member);
    const reports = catalogue
      .checksOn(NODE)
      .filter(
        ({ facts }) =>
          facts.run?.ttlMs === 0 && catalogue.runners()(facts) === member.id && facts.status !== status,
      )
      .map(({ facts }) => ({ node: NODE, id: facts.id, status, output: '' }));
    if (reports.length > 0)
      submit(life, { module: 'catalogue', kind: 'report', assignment: catalogue.assignment, reports });
  }

  /** Its checks guard locks, so one deregistration ends several sessions and writes their keys. */
  private useExternal(life: CoordinationMember): void {
    if (this.habit !== 'erratic') return;
    const { random } = this;
    const id = random.pick(EXTERNAL_CHECKS);
    const dice = random.below(12);
    if (dice > 5) {
      this.createSession(life, id);
      return;
    }
    const facts = check(NODE, id, { serviceId: EXTERNAL, output: `${random.below(9)}` });
    const steps: CatalogueStep[] =
      dice === 0
        ? [{ kind: 'removeService', node: NODE, id: EXTERNAL }]
        : [
            setNode(NODE),
            setService(NODE, 'keeps the node'),
            setService(NODE, EXTERNAL, { name: SERVICE }),
            { kind: 'setCheck', check: facts },
          ];
    submit(life, { module: 'catalogue', kind: 'change', steps });
  }

  /** The session then locks a key of its own. */
  private createSession({ service }: CoordinationMember, guard: string): void {
    const id = sessionId((++this.sessionCount).toString(16).padStart(16, '0').repeat(2));
    const checks = { node: NODE, nodeChecks: [guard], serviceChecks: [] };
    const times = { lockDelayNs: 0, ttl: '', leaseSeconds: 0 };
    const command = {
      module: 'sessions',
      kind: 'create',
      id,
      name: '',
      atEnd: 'unlock',
      ...checks,
      ...times,
    } as const;
    const operations = [
      { kind: 'lock', key: key(`lock/${id}`), value: Uint8Array.of(1), flags: NO_FLAGS, session: id },
    ] as const;
    const lock = (): void =>
      void service.submitTo(
        batchesModule,
        { module: 'batches', kind: 'run', operations, knownDelays: 0 },
        { complete: () => {} },
      );
    service.submitTo(sessionsModule, command, {
      complete: ({ kind }) => kind === 'sessionCreated' && lock(),
    });
  }

  /** Begins a read without a time limit, unless one still waits at a member that is up. */
  private read(life: CoordinationMember, reader: Reader): void {
    if (reader.life !== undefined && this.world.members.some((member) => member.life === reader.life)) return;
    reader.life = life;
    new BlockingRead<string>({
      above: reader.index,
      linearizable: true,
      defer: (job) => this.world.queue.after(0, () => reader.life === life && job()),
      read: (linearizable, { wake }, done) =>
        life.service.ask(
          catalogueModule,
          linearizable,
          ({ waiters }) => ({ ...this.checkedView(life), stop: waiters.wait([serviceTopic(SERVICE)], wake) }),
          {
            complete: (found) => {
              if ('kind' in found) reader.life = undefined;
              else done(found);
            },
          },
        ),
      answer: ({ index, answer }) => Object.assign(reader, { index, answer, life: undefined }),
    }).begin();
  }

  /** The service as a member has it, compared with the reference. */
  private checkedView({ machine }: CoordinationMember): Pick<Reader, 'index' | 'answer'> {
    const { history, sessions } = this.reference;
    const catalogue = machine.state(catalogueModule);
    const answer = describeChecks(catalogue.checksOn(NODE).map(({ facts }) => facts));
    const right = history[catalogue.indexes.checks];
    require(answer === right, 'CK5', () => `a member has "${answer}", and the log means "${right}"`);
    const index = catalogue.serviceIndex(SERVICE);
    require(answer === history[index], 'CK7', () => `the service has changed since its index ${index}`);
    for (const [id, { endedAt }] of sessions)
      require(endedAt > index || !machine.state(sessionsModule).has(id), 'CK8', () =>
        `session ${id} outlives its check`);
    return { index, answer };
  }
}

function submit(
  { service }: CoordinationMember,
  command: CatalogueCommand,
  done: () => void = () => {},
): void {
  service.submitTo(catalogueModule, command, {
    complete: ({ kind }) => kind === 'catalogueChanged' && done(),
  });
}
