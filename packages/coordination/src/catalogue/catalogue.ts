/**
 * The catalogue as part of the replicated state: which services run where, and how healthy they are. Members run the checks and report
 * what has changed (docs/reference/consul-compatibility.md). Only commands from the log change it.
 */

import { crc32c, latin1Encode, unreachable } from '@synod/consensus';
import type { GuardedName } from '../auth/guarded-names.ts';
import type { Rights } from '../auth/rights.ts';
import type { Backend, BackendReader } from '../backend/backend.ts';
import { replacementIn } from '../members/replacement-id.ts';
import {
  type CheckStatus,
  type Losses,
  MembersAsNodes,
  NODE_ALIVE,
  type NodeChecks,
} from '../sessions/node-checks.ts';
import type { Caller, Refusal } from '../state/caller.ts';
import { ChangeWaiters } from '../state/change-waiters.ts';
import { atOnce, type LoadSteps } from '../state/load-steps.ts';
import type { EntryInProgress, ModuleState } from '../state/state-module.ts';
import { AGENTS_SINCE, CLIENT_NODE_PREFIX, nodeOfAgent } from './agent-nodes.ts';
import type {
  CatalogueCommand,
  CatalogueEvent,
  CatalogueFailure,
  CatalogueOperation,
  CatalogueOutcome,
  CatalogueResult,
  CatalogueStep,
  CheckAtIndex,
  CheckReport,
  FoundRecord,
  HeardEvent,
  RecordName,
  StepFailure,
} from './catalogue-commands.ts';
import type { CatalogueNeeds } from './catalogue-needs.ts';
import type { CatalogueCheck, CatalogueNode, CatalogueService } from './catalogue-records.ts';
import { namesRead, namesWritten, nodeOfStep, ownerOfStored } from './catalogue-rights.ts';
import { addressGroup, CatalogueStore } from './catalogue-store.ts';
import { CatalogueView } from './catalogue-view.ts';
import { expiredOutput, reachability, UNREACHABLE } from './check-texts.ts';
import { onNode, plain, type Stored } from './record-table.ts';

/** Events that members keep. The oldest goes first. */
const EVENTS_MAX = 256;

export class Catalogue implements ModuleState<CatalogueCommand, CatalogueResult>, NodeChecks {
  /** Readers that wait for a change of `nodes`, `services`, `checks` or `events`, or of one service (`serviceTopic`). */
  readonly waiters = new ChangeWaiters();
  /** The last ones, the newest last. Neither stored nor compared: a member that restarts or gets a snapshot has missed some. */
  readonly events: HeardEvent[] = [];
  /** Rises whenever checks or their runners may have changed, but not with results. Neither stored nor compared. */
  runsVersion = 0;
  /** Set by the leader's supervision, whose clocks follow these events. Called inside the apply, with the key that `onNode` gives. */
  checkListener:
    | { registered(key: string): void; changed(key: string, now: Stored<CatalogueCheck> | undefined): void }
    | undefined;
  private readonly backend: Backend;
  private readonly store: CatalogueStore;
  readonly rights: Rights;
  /** With the observers, which are nodes like members. */
  private readonly members: {
    owns(node: CatalogueNode): boolean;
    list(): readonly { readonly name: string }[];
  };
  private readonly sessions: CatalogueNeeds['sessions'];
  private readonly auth: CatalogueNeeds['auth'];
  private readonly cluster: CatalogueNeeds['cluster'];
  /** A member is a node before it has described its machine. */
  private readonly memberNodes: NodeChecks;

  constructor(backend: Backend, { auth, cluster, members, observers, sessions }: CatalogueNeeds) {
    this.backend = backend;
    this.store = new CatalogueStore(backend, this.waiters);
    this.store.checkChanged = (key) => this.checkListener?.changed(key, this.store.checks.get(key));
    this.rights = auth.rights;
    this.auth = auth;
    this.cluster = cluster;
    this.members = {
      // After a repair, the owner has another id until it has taken its node over.
      owns: ({ member, name }) =>
        (members.member(member) ?? observers.named(name) ?? replacementIn(members.list(), member)) !==
        undefined,
      list: () => [...members.list(), ...observers.list()],
    };
    this.sessions = sessions;
    this.memberNodes = new MembersAsNodes(this.members);
    sessions.useChecks(this);
  }

  unload(): void {
    this.store.clear();
  }

  load(): void {
    this.unload();
    atOnce(this.prepareLoad(this.backend))();
  }

  *prepareLoad(rows: BackendReader): LoadSteps<() => void> {
    const loadStore = yield* this.store.prepareLoad(rows);
    return () => {
      loadStore();
      this.runsVersion++;
      this.waiters.allChanged();
    };
  }

  /** The index of reads of all nodes, services or checks. */
  get indexes(): Readonly<Record<'nodes' | 'services' | 'checks', number>> {
    return this.store.counters;
  }

  /** Rises with every change. */
  get index(): number {
    return this.store.counters.index;
  }

  get counts(): Readonly<Record<'nodes' | 'services' | 'checks', number>> {
    const { nodes, services, checks } = this.store;
    return { nodes: nodes.size, services: services.size, checks: checks.size };
  }

  /** Only at rest. The caller must close it. */
  view(): CatalogueView {
    return new CatalogueView(this.store);
  }

  /** The index of reads of one service. */
  serviceIndex(name: string): number {
    return this.store.serviceIndex(name);
  }

  /** Those with instances, in lower case and arbitrary order. */
  serviceNames(): readonly string[] {
    return this.store.serviceNames();
  }

  /** Whether the rules of `AGENTS_SINCE` hold. */
  get knowsAgents(): boolean {
    return this.cluster.current >= AGENTS_SINCE;
  }

  /** Alive or not. */
  hasAgent(node: string): boolean {
    return this.knowsAgents && this.check(node, NODE_ALIVE)?.facts.run?.home === '' && !this.isOfMember(node);
  }

  agents(): readonly { readonly node: CatalogueNode; readonly isAlive: boolean }[] {
    return this.nodes()
      .filter(({ facts }) => this.hasAgent(facts.name))
      .map(({ facts }) => ({ node: facts, isAlive: this.statusOf(facts.name, NODE_ALIVE) !== 'critical' }));
  }

  /** Also before the member has described its machine. */
  isOfMember(node: string): boolean {
    return this.members.list().some(({ name }) => plain(name) === plain(node));
  }

  /** Whether the node was made for a client without an agent, which has no service, check or session on it any more. */
  isAbandoned({ name, member, meta }: CatalogueNode): boolean {
    const isOfClient = name.startsWith(CLIENT_NODE_PREFIX) && member === '' && meta === undefined;
    return this.knowsAgents && isOfClient && this.check(name, NODE_ALIVE) !== undefined && this.isIdle(name);
  }

  /** By name or id. */
  node(nameOrId: string): Stored<CatalogueNode> | undefined {
    return this.store.nodes.get(plain(nameOrId)) ?? this.nodeWithId(nameOrId);
  }

  nodeWithId(id: string): Stored<CatalogueNode> | undefined {
    return this.store.nodes.inGroup(`id ${plain(id)}`)[0];
  }

  /** All lists are sorted by node, then by id. */
  nodes(): Stored<CatalogueNode>[] {
    return this.store.nodes.all();
  }

  service(node: string, id: string): Stored<CatalogueService> | undefined {
    return this.store.services.get(onNode(node, id));
  }

  services(): Stored<CatalogueService>[] {
    return this.store.services.all();
  }

  servicesOn(node: string): Stored<CatalogueService>[] {
    return this.store.services.inGroup(`node ${plain(node)}`);
  }

  instancesOf(name: string): Stored<CatalogueService>[] {
    return this.store.services.inGroup(`name ${plain(name)}`);
  }

  /** In arbitrary order. */
  unsortedInstancesOf(name: string): Stored<CatalogueService>[] {
    return this.store.services.unsortedInGroup(`name ${plain(name)}`);
  }

  /** The nodes and services with an address, nodes first. */
  ownersOf(address: string): GuardedName[] {
    const { nodes, services } = this.store;
    const group = addressGroup(address);
    return [
      ...nodes.inGroup(group).map(({ facts: { name } }) => ({ kind: 'node', name }) as const),
      ...services.inGroup(group).map(({ facts: { name } }) => ({ kind: 'service', name }) as const),
    ];
  }

  check(node: string, id: string): Stored<CatalogueCheck> | undefined {
    return this.store.checks.get(onNode(node, id));
  }

  checks(): Stored<CatalogueCheck>[] {
    return this.store.checks.all();
  }

  checksOn(node: string): Stored<CatalogueCheck>[] {
    return this.store.checks.inGroup(`node ${plain(node)}`);
  }

  /** The checks of one service; with an empty id those of the node itself. */
  checksOf(node: string, serviceId: string): Stored<CatalogueCheck>[] {
    return this.store.checks.inGroup(`of ${onNode(node, serviceId)}`);
  }

  /** Checks that end by the leader's clock, in arbitrary order. */
  timedChecks(): Stored<CatalogueCheck>[] {
    return this.store.checks.keysInGroup('timed').map((key) => this.store.checks.get(key)!);
  }

  get hasTimedChecks(): boolean {
    return this.store.checks.hasGroup('timed');
  }

  /** Checks that members run, in arbitrary order. */
  runChecks(): readonly Stored<CatalogueCheck>[] {
    return this.store.checks.keysInGroup('run').map((key) => this.store.checks.get(key)!);
  }

  /** For sessions, as is `statusOf`. */
  hasNode(node: string): boolean {
    return this.isNode(node) || this.memberNodes.hasNode(node);
  }

  statusOf(node: string, checkId: string): CheckStatus | undefined {
    const status = this.check(node, checkId)?.facts.status;
    return status ?? (this.isNode(node) ? undefined : this.memberNodes.statusOf(node, checkId));
  }

  /** From 1. Rises whenever checks get other runners. */
  get assignment(): number {
    return this.store.counters.assignment + 1;
  }

  /** The members that the leader does not hear, sorted. */
  get silentMembers(): readonly string[] {
    return this.store.counters.silent;
  }

  /** The members that run checks, sorted by the names of their nodes. */
  checkingMembers(): readonly string[] {
    return this.store.nodes.inGroup('members').map(({ facts }) => facts.member);
  }

  /**
   * Says which member runs a check: the one that took it, or while that one is silent or gone, another one that its name picks. All members
   * come to the same answer, which holds until the next change. Undefined: nobody can run it.
   */
  runners(): (check: CatalogueCheck) => string | undefined {
    const members = this.checkingMembers()
      .filter((member) => !this.silentMembers.includes(member))
      .sort();
    return ({ node, id, run }) => {
      if (run === undefined || members.includes(run.home)) return run?.home;
      if (!run.isMovable || members.length === 0) return undefined;
      const name = latin1Encode(onNode(node, id));
      return members[crc32c(name, 0, name.length) % members.length];
    };
  }

  /** The names of nodes whose members are no longer in the cluster, such as those of a backup from another one. */
  nodesOfRemovedMembers(): readonly string[] {
    return this.store.nodes
      .inGroup('members')
      .filter(({ facts }) => !this.members.owns(facts))
      .map(({ facts }) => facts.name);
  }

  /** Only while an entry is applied. */
  raiseIndex(index: number): void {
    if (index > this.store.counters.index) this.store.keep({ index });
  }

  apply(): CatalogueResult {
    throw new Error('the catalogue is changed in steps');
  }

  /** What is lost may end sessions, and with them very many keys. */
  *applyInSteps(entry: EntryInProgress, command: CatalogueCommand): Generator<void, CatalogueResult> {
    if (command.kind === 'announce') {
      this.hear(command.event, entry.index);
      return { kind: 'catalogueChanged', index: entry.index, revision: entry.current };
    }
    const losses = this.run(command);
    if ('code' in losses) return { kind: 'catalogueRefused', reason: losses, revision: entry.current };
    yield* this.endSessions(entry, losses);
    return { kind: 'catalogueChanged', index: this.store.counters.index, revision: entry.current };
  }

  *endSessions(entry: EntryInProgress, losses: Losses): Generator<void, void> {
    for (const node of losses.nodes) yield* this.sessions.endOfNode(entry, node);
    for (const { node, id } of losses.checks) yield* this.sessions.endOfCheck(entry, node, id);
  }

  /**
   * Runs the catalogue's part of a batch. The changes are kept if `mayKeep` and no operation is refused. Only then there are losses,
   * which must be passed to `endSessions`.
   */
  operate(
    operations: readonly CatalogueOperation[],
    mayKeep: boolean,
  ): { readonly outcomes: readonly CatalogueOutcome[]; readonly losses?: Losses } {
    const outcomes = operations.map(({ step, read }): CatalogueOutcome => {
      const why = step === undefined ? undefined : this.take(step);
      if (why !== undefined) return { kind: 'refused', why };
      if (read === undefined) return { kind: 'done', found: undefined };
      const found = this.find(read);
      return found === undefined
        ? { kind: 'refused', why: { code: 'recordAbsent' } }
        : { kind: 'done', found };
    });
    if (mayKeep && outcomes.every(({ kind }) => kind === 'done'))
      return { outcomes, losses: this.store.keep() };
    this.store.undo();
    return { outcomes };
  }

  refusal(caller: Caller | undefined, command: CatalogueCommand): Refusal | undefined {
    const { rights } = this;
    switch (command.kind) {
      case 'change':
        return (
          this.refusalOfAgent(caller, command.steps.map(nodeOfStep)) ??
          rights.refusalOfNames(
            caller,
            command.steps.flatMap((step) => namesWritten(this, step)),
            'write',
          )
        );
      case 'report':
        return (
          this.refusalOfAgent(
            caller,
            command.reports.map(({ node }) => node),
          ) ??
          rights.refusalOfNames(
            caller,
            command.reports.flatMap((one) => ownerOfStored(this, one)),
            'write',
          )
        );
      case 'announce':
        return rights.refusalOfNames(caller, [{ kind: 'event', name: command.event.name }], 'write');
      case 'assign':
      case 'expire':
      case 'reap':
        return rights.refusalOfRoot(caller);
      default:
        return unreachable(command);
    }
  }

  /** A caller may see the record that its own step has written. */
  refusalOfOperation(caller: Caller | undefined, { step, read }: CatalogueOperation): Refusal | undefined {
    const refusal = step && this.refusalOfAgent(caller, [nodeOfStep(step)]);
    if (refusal !== undefined) return refusal;
    const written = step === undefined ? [] : namesWritten(this, step);
    if (written.length > 0) return this.rights.refusalOfNames(caller, written, 'write');
    const found = read === undefined ? undefined : this.find(read);
    return this.rights.refusalOfNames(caller, found === undefined ? [] : namesRead(this, found), 'read');
  }

  /** An agent may write services of any name, but only on its own node. */
  private refusalOfAgent(caller: Caller | undefined, nodes: readonly string[]): Refusal | undefined {
    if (caller?.kind !== 'user' || !this.knowsAgents) return undefined;
    const own = nodeOfAgent(this.auth.user(caller.name)?.roles);
    if (own === undefined) return undefined;
    return this.isOfMember(own) || nodes.some((node) => plain(node) !== own)
      ? { code: 'permissionDenied' }
      : undefined;
  }

  private find({ kind, node, id }: RecordName): FoundRecord | undefined {
    if (kind === 'node') {
      const record = this.node(node);
      return record && { kind, record };
    }
    if (kind === 'service') {
      const record = this.service(node, id);
      return record && { kind, record };
    }
    const record = this.check(node, id);
    return record && { kind, record, service: this.service(node, record.facts.serviceId)?.facts };
  }

  private hear(event: CatalogueEvent, index: number): void {
    this.events.push({ ...event, index });
    if (this.events.length > EVENTS_MAX) this.events.shift();
    this.waiters.changed('events');
  }

  private run(command: Exclude<CatalogueCommand, { kind: 'announce' }>): Losses | CatalogueFailure {
    const isOutdated = 'epoch' in command && command.epoch < this.store.counters.epoch;
    // After the word of a later leader, nothing of an earlier one counts.
    if (isOutdated) return this.store.keep();
    if (command.kind === 'assign' || command.kind === 'reap') this.runsVersion++;
    switch (command.kind) {
      case 'change':
        return this.change(command.steps);
      case 'report':
        if (command.assignment === 0 || command.assignment === this.assignment) this.report(command.reports);
        return this.store.keep();
      case 'assign':
        return this.assign(command.epoch, command.silent);
      case 'expire':
        this.expire(command.checks);
        return this.store.keep();
      case 'reap':
        this.reap(command.checks);
        return this.store.keep();
      default:
        return unreachable(command);
    }
  }

  /** Takes all steps or none. */
  private change(steps: readonly CatalogueStep[]): Losses | CatalogueFailure {
    for (const [number, step] of steps.entries()) {
      const failure = this.take(step);
      if (failure === undefined) continue;
      this.store.undo();
      return { ...failure, step: number };
    }
    return this.store.keep();
  }

  private take(step: CatalogueStep): StepFailure | undefined {
    const { store } = this;
    this.runsVersion++;
    switch (step.kind) {
      case 'setNode':
        return this.ifAt(step.index, store.nodes.get(plain(step.node.name)), () => this.setNode(step.node));
      case 'ensureNode':
        return this.isNode(step.node.name) ? undefined : this.setNode(step.node);
      case 'setService': {
        const { node, id } = step.service;
        if (!this.isNode(node)) return { code: 'nodeNotFound', node };
        return this.ifAt(step.index, this.service(node, id), () => store.set('services', step.service));
      }
      case 'setCheck':
        return this.setCheck(step);
      case 'removeNode':
        return this.ifAt(step.index, store.nodes.get(plain(step.node)), () => this.removeNode(step.node));
      case 'releaseNode':
        if (this.isIdle(step.node)) this.removeNode(step.node);
        return undefined;
      case 'removeService':
        return this.ifAt(step.index, this.service(step.node, step.id), () => this.removeService(step));
      case 'removeCheck':
        return this.ifAt(step.index, this.check(step.node, step.id), () =>
          store.remove('checks', onNode(step.node, step.id)),
        );
      case 'keepChecks':
        this.keepChecks(step);
        return undefined;
      default:
        return unreachable(step);
    }
  }

  /** Acts if the record's modify index is the expected one. */
  private ifAt(
    index: number | undefined,
    record: Stored<unknown> | undefined,
    act: () => void,
  ): StepFailure | undefined {
    if (index !== undefined && index !== (record?.modifyIndex ?? 0)) return { code: 'indexStale' };
    act();
    return undefined;
  }

  /** A node that comes back with its id under another name has been renamed. */
  private setNode(node: CatalogueNode): undefined {
    const namesake = this.nodeWithId(node.id);
    if (namesake !== undefined && plain(namesake.facts.name) !== plain(node.name))
      this.removeNode(namesake.facts.name);
    this.store.set('nodes', node);
  }

  private setCheck(step: Extract<CatalogueStep, { kind: 'setCheck' }>): StepFailure | undefined {
    const { node, id, serviceId } = step.check;
    if (!this.isNode(node)) return { code: 'nodeNotFound', node };
    if (serviceId !== '' && this.service(node, serviceId) === undefined)
      return { code: 'serviceNotFound', node, id: serviceId };
    // Without its TTL, the node of a dead host would stay alive.
    if (this.isLiveness(step.check) && step.index === undefined) return undefined;
    const before = this.check(node, id);
    this.checkListener?.registered(onNode(node, id));
    const kept =
      step.keepsStatus === true && before !== undefined
        ? { status: before.facts.status, output: before.facts.output }
        : {};
    return this.ifAt(step.index, before, () => this.store.set('checks', { ...step.check, ...kept }));
  }

  private isNode(node: string): boolean {
    return this.store.nodes.get(plain(node)) !== undefined;
  }

  private isLiveness({ node, id }: CatalogueCheck): boolean {
    return plain(id) === plain(NODE_ALIVE) && this.hasAgent(node);
  }

  private isIdle(node: string): boolean {
    return (
      !this.store.services.hasGroup(`node ${plain(node)}`) &&
      this.checksOn(node).every(({ facts }) => facts.id === NODE_ALIVE) &&
      !this.hasAgent(node) &&
      !(this.knowsAgents && this.sessions.hasAnyOn(node))
    );
  }

  private removeNode(node: string): void {
    const { nodes, services, checks } = this.store;
    const group = `node ${plain(node)}`;
    for (const key of services.keysInGroup(group)) this.store.remove('services', key);
    for (const key of checks.keysInGroup(group)) this.store.remove('checks', key);
    if (nodes.get(plain(node)) !== undefined) this.store.remove('nodes', plain(node));
  }

  private removeService({ node, id }: { readonly node: string; readonly id: string }): void {
    if (this.service(node, id) === undefined) return;
    for (const key of this.store.checks.keysInGroup(`of ${onNode(node, id)}`))
      this.store.remove('checks', key);
    this.store.remove('services', onNode(node, id));
  }

  private keepChecks(step: Extract<CatalogueStep, { kind: 'keepChecks' }>): void {
    const kept = new Set(step.ids.map((id) => onNode(step.node, id)));
    for (const key of this.store.checks.keysInGroup(`of ${onNode(step.node, step.serviceId)}`))
      if (!kept.has(key)) this.store.remove('checks', key);
  }

  private report(reports: readonly CheckReport[]): void {
    for (const { node, id, status, output } of reports) {
      const check = this.check(node, id);
      if (check === undefined) continue;
      this.store.set('checks', { ...check.facts, status, output });
    }
  }

  private assign(epoch: number, silent: readonly string[]): Losses {
    const { store } = this;
    const changed = [...silent, ...this.silentMembers].filter(
      (member) => silent.includes(member) !== this.silentMembers.includes(member),
    );
    for (const member of changed)
      for (const { facts } of store.nodes.inGroup(`member ${member}`))
        store.set('checks', reachability(facts.name, !silent.includes(member)));
    return store.keep({ epoch, ...(changed.length === 0 ? {} : { silent, assignment: this.assignment }) });
  }

  private expire(checks: readonly CheckAtIndex[]): void {
    for (const { facts } of this.unchanged(checks)) {
      const output = this.isLiveness(facts) ? UNREACHABLE : expiredOutput(facts.output);
      this.store.set('checks', { ...facts, status: 'critical', output });
    }
  }

  private reap(checks: readonly CheckAtIndex[]): void {
    for (const { facts } of this.unchanged(checks)) {
      if (this.isLiveness(facts)) this.removeNode(facts.node);
      if (facts.serviceId === '') continue;
      this.removeService({ node: facts.node, id: facts.serviceId });
      // A node that was made for a client goes with its last service, as when the client deregisters.
      if (this.node(facts.node)?.facts.member === '' && this.isIdle(facts.node)) this.removeNode(facts.node);
    }
  }

  private unchanged(checks: readonly CheckAtIndex[]): readonly Stored<CatalogueCheck>[] {
    return checks.flatMap(({ node, id, index }) => {
      const check = this.check(node, id);
      return check?.modifyIndex === index ? [check] : [];
    });
  }
}
