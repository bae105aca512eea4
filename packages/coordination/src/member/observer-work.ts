/** What a member or an observer does for the observers' tree above the replica: it passes reports up, and keeps the roster. */
import type { MemberId } from '@synod/consensus';
import { isNamedCorrupt } from '../alarms/alarm.ts';
import {
  OBSERVERS_VERSION,
  type ObserverFacts,
  type ObserverRoster,
  observersModule,
} from '../observers/observers-module.ts';
import type { LeaderAnswer, LeaderCalls } from '../service/leader-calls.ts';
import { ObserverRegistrar, type ObserverRegistrarParts } from '../service/observers/observer-registrar.ts';
import { OwnEnrolment } from '../service/observers/own-enrolment.ts';
import {
  ENROL_ANSWER,
  ENROL_REQUEST,
  type ObserverPresence,
  type ObserverSighting,
  PRESENCE,
  ROUND_MS,
  SIGHTINGS,
} from '../service/observers/sighting.ts';
import { METHOD, type PeerCalls } from '../service/peer-calls.ts';
import type { CoordinationService } from '../service/service-api.ts';
import { MEMBER_CALLER } from '../state/caller.ts';
import type { CoordinationMemberParts } from './coordination-member-parts.ts';

export interface ObserverWorkParts extends CoordinationMemberParts {
  readonly calls: PeerCalls;
  readonly leaderCalls: LeaderCalls;
  readonly service: Pick<CoordinationService, 'submitTo'>;
}

export class ObserverWork {
  readonly roster: ObserverRoster;
  /** Defined while this member leads. */
  registrar: ObserverRegistrar | undefined;
  private readonly parts: ObserverWorkParts;
  private enrolment: OwnEnrolment | undefined;
  /** What children have reported in this round, by id. */
  private readonly heard = new Map<string, ObserverSighting>();
  private roundDueMs = 0;

  constructor(parts: ObserverWorkParts) {
    const { machine, replica, calls, leaderCalls, zone = '', leaderRank } = parts;
    this.parts = parts;
    this.roster = machine.state(observersModule);
    replica.openFeed({
      zone,
      isReluctant: leaderRank === 0,
      childrenMax: parts.paces.childrenMax,
      generation: () => this.generation,
    });
    calls.serve(METHOD.sightings, (bytes, _answer, from) => this.hear(SIGHTINGS.decode(bytes), from));
    leaderCalls.serve(METHOD.enrolObserver, {
      read: ENROL_REQUEST.decode,
      answer: (enrolment, answer) =>
        this.registrar!.enrol(enrolment, (verdict) => answer(ENROL_ANSWER.encode(verdict))),
    });
    leaderCalls.serve(METHOD.presentObservers, {
      read: () => {},
      answer: (_, answer) => answer(PRESENCE.encode(this.registrar!)),
    });
  }

  /** That of the observers which this one may feed. Undefined: none at present. */
  get generation(): number | undefined {
    const { id, machine, observing, mayFeed } = this.parts;
    if (observing !== undefined) return observing.generation;
    if (machine.clusterVersion < OBSERVERS_VERSION || mayFeed?.() === false) return undefined;
    return isNamedCorrupt(machine, id) ? undefined : this.roster.generation;
  }

  /** Whether this is an observer whose proposals count. */
  get isEnrolled(): boolean {
    return this.enrolment?.stage === 'enrolled';
  }

  enrol(place: Pick<ObserverFacts, 'name' | 'peerUrls' | 'clientUrls'>, enrolled: () => void): void {
    const { id, zone = '', observing, observe } = this.parts;
    const { life, keptMs } = observing!;
    this.enrolment = new OwnEnrolment({
      ...this.parts,
      facts: { ...place, id, life, zone, keptMs },
      roster: this.roster,
      nowMs: this.nowMs,
      enrolled,
      trouble: (trouble) => observe({ kind: 'notEnrolled', trouble }),
    });
  }

  /** Takes this observer out of the roster. It can propose nothing afterwards. */
  leave(done: () => void): void {
    const { id, observing } = this.parts;
    this.submit({ module: 'observers', kind: 'forget', id, life: observing!.life }, done);
    this.enrolment = undefined;
  }

  /** Asks the leader which observers are present. */
  survey(done: LeaderAnswer<ObserverPresence>): void {
    this.parts.leaderCalls.ask(METHOD.presentObservers, new Uint8Array(0), PRESENCE.decode, done);
  }

  roleChanged(leads: boolean): void {
    const { roster, nowMs, submit } = this;
    const { machine, replica } = this.parts;
    const distanceFactor = (): number => replica.distanceFactor;
    if (!leads) this.registrar = undefined;
    else
      this.registrar ??= new ObserverRegistrar({
        roster,
        directory: machine.directory,
        nowMs,
        distanceFactor,
        submit,
      });
  }

  tick(): void {
    this.enrolment?.tick();
    if (this.nowMs() < this.roundDueMs) return;
    this.roundDueMs = this.nowMs() + ROUND_MS;
    if (this.registrar === undefined) this.report();
    else this.registrar.forgetAbsent();
  }

  private hear(sightings: readonly ObserverSighting[], from: MemberId): void {
    // Two members that take each other for the leader must not pass a report back and forth.
    if (this.registrar === undefined && !this.parts.replica.children.includes(from)) return;
    for (const sighting of sightings)
      if (this.registrar === undefined) this.heard.set(sighting.id, sighting);
      else this.registrar.saw(sighting.id, sighting);
  }

  private report(): void {
    const { id, replica, machine, calls, observing } = this.parts;
    const { leader, commitIndex, appliedIndex, source } = replica.status();
    const to = source === undefined ? leader : source.parent;
    if (to === undefined) return;
    if (source !== undefined)
      this.heard.set(id, {
        id,
        parent: to,
        level: source.path.length,
        lag: commitIndex - appliedIndex,
        hasLeader: leader !== undefined,
        version: machine.modules.version,
        trouble: observing?.trouble?.() ?? '',
      });
    if (this.heard.size > 0) calls.tell(to, METHOD.sightings, SIGHTINGS.encode([...this.heard.values()]));
    this.heard.clear();
  }

  private readonly nowMs = (): number => this.parts.clock.nowMs();

  private readonly submit: ObserverRegistrarParts['submit'] = (command, done) =>
    this.parts.service.submitTo(
      observersModule,
      command,
      { complete: (result) => done(result.kind === 'observersChanged' && result.isDone) },
      MEMBER_CALLER,
    );
}
