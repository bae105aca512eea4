/**
 * Keeps an agent's registrations, and makes its node in the catalogue equal to them. The agent's copy wins, as in Consul. Changes and
 * comparisons take turns, so that a comparison never undoes a change that is on its way.
 */
import { isDeepStrictEqual } from 'node:util';
import { plain } from '@synod/coordination/state/plain-name.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import { refuse } from '../../../base/flags/config-problem.ts';
import { ConsulError, unknownId } from '../calls/consul-error.ts';
import type { TargetRules } from '../checks/target-rules.ts';
import { HOST_API, type HostRecords } from '../hosts/host-messages.ts';
import type { AgentDirectory } from './agent-directory.ts';
import { type ClusterLink, isOutage } from './cluster-link.ts';
import { HostChecks } from './host-checks.ts';
import { repairsOf } from './node-repairs.ts';
import { checkFacts, type HostRegistration, keyOf, serviceFacts } from './registrations.ts';

/** Results within this time share an entry in the log. */
const GATHER_MS = 100;
const RETRY_MS = 1_000;
/** After the cluster has refused a registration, which an operator must put right. */
const REFUSED_RETRY_MS = 30_000;
/** Even outputs that are all escapes then fit into a request. */
const RESULTS_A_REQUEST_MAX = 10;

export interface NodeKeeperParts {
  readonly node: string;
  readonly link: ClusterLink;
  readonly directory: AgentDirectory;
  readonly rules: TargetRules;
  readonly log: Log;
}

export interface RegistrationChange {
  /** What must be registered already. */
  readonly needs?: Pick<HostRegistration, 'kind' | 'id'> | undefined;
  readonly adds?: readonly HostRegistration[];
  readonly removes?: (one: HostRegistration) => boolean;
}

export class NodeKeeper {
  private readonly parts: NodeKeeperParts;
  private readonly checks: HostChecks;
  /** Those that came by the API are durable. */
  private all: readonly HostRegistration[];
  private turn: Promise<unknown> = Promise.resolve();
  private next: { readonly timer: NodeJS.Timeout; readonly delayMs: number } | undefined;
  private isStopped = false;

  constructor(parts: NodeKeeperParts) {
    this.parts = parts;
    this.checks = new HostChecks(parts.rules, () => this.syncSoon());
    this.all = parts.directory.read('registrations')?.all ?? [];
  }

  /** What the catalogue should have. */
  get records(): HostRecords {
    const { node } = this.parts;
    return {
      services: this.all.filter(({ kind }) => kind === 'service').map((one) => serviceFacts(one, node)),
      checks: this.all
        .filter(({ kind }) => kind !== 'service')
        .map((one) => this.checks.withLastResult(checkFacts(one, node))),
    };
  }

  /** Replaces what earlier files gave. @throws ConfigFailure */
  takeFiles(adds: readonly HostRegistration[]): Promise<void> {
    return this.inTurn(async () => {
      const [orphan] = orphansIn([...adds, ...this.all.filter(isFromApi)]).filter((one) => !isFromApi(one));
      if (orphan !== undefined)
        refuse(
          `${orphan.origin}: no service has the id "${orphan.serviceId}": correct service_id, or define the service`,
        );
      this.apply({ adds, removes: ({ origin }) => origin !== undefined });
      this.syncSoon();
    });
  }

  /**
   * Makes the change unless the cluster refuses it in `send`. While the cluster is away, the agent decides alone. That gives no
   * caller more rights than a request without a token has. @throws ConsulError
   */
  change(change: RegistrationChange, send: () => Promise<unknown>): Promise<void> {
    return this.inTurn(async () => {
      const { needs, adds = [] } = change;
      const isSent = this.parts.link.isUp && (await send().then(() => true, falseIfUndecided));
      if (!isSent && needs !== undefined && !this.all.some((one) => keyOf(one) === keyOf(needs)))
        throw unknownId(needs.kind === 'service' ? 'service' : 'check', needs.id);
      // A new registration must not pass for one that the leader has removed.
      for (const { kind, id } of adds) if (kind === 'service') this.checks.forgetService(id);
      this.apply(change);
      this.syncSoon();
    });
  }

  syncSoon(delayMs = GATHER_MS): void {
    if (this.isStopped || (this.next !== undefined && this.next.delayMs <= delayMs)) return;
    clearTimeout(this.next?.timer);
    this.next = { timer: setTimeout(() => void this.sync(), delayMs), delayMs };
  }

  /** Never rejects: it tries again later. @returns what the cluster has refused */
  sync(): Promise<readonly string[]> {
    const { link, log } = this.parts;
    return this.inTurn(async () => {
      clearTimeout(this.next?.timer);
      this.next = undefined;
      try {
        if (link.isUp && !this.isStopped) return await this.repair();
      } catch (error) {
        if (!this.isStopped)
          log.warn(
            `could not update this node in the catalogue, and will try again: ${(error as Error).message}`,
          );
      }
      this.syncSoon(RETRY_MS);
      return [];
    });
  }

  stop(): void {
    this.isStopped = true;
    clearTimeout(this.next?.timer);
    this.checks.runOnly([]);
  }

  private inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    const result = this.turn.then(work);
    // The caller gets the error.
    this.turn = result.catch(() => {});
    return result;
  }

  private apply({ adds = [], removes = () => false }: RegistrationChange): void {
    const { directory, node } = this.parts;
    const merged = [
      ...new Map(
        [...this.all.filter((one) => !removes(one)), ...adds].map((one) => [keyOf(one), one]),
      ).values(),
    ];
    const orphans = orphansIn(merged);
    const all = merged.filter((one) => !orphans.includes(one));
    const durable = all.filter(isFromApi);
    if (!isDeepStrictEqual(durable, this.all.filter(isFromApi)))
      directory.write('registrations', { all: durable });
    this.all = all;
    if (!this.isStopped)
      this.checks.runOnly(all.filter(({ kind }) => kind === 'check').map((one) => checkFacts(one, node)));
  }

  private async repair(): Promise<readonly string[]> {
    const { link, node, log } = this.parts;
    const records = await link.call<HostRecords>('GET', `${HOST_API}records`);
    this.forgetReaped(records);
    this.checks.learn(records.checks);
    // Results first, because they go through while a full store refuses registrations.
    for (const news = this.checks.takeNews(); news.length > 0; )
      await link.call('PUT', `${HOST_API}results`, {
        body: { results: news.splice(0, RESULTS_A_REQUEST_MAX) },
      });
    const refusals: string[] = [];
    const repairs = repairsOf(node, this.all, records);
    const removed = repairs.filter(({ of }) => of === undefined).map(({ body }) => body);
    if (removed.length > 0)
      log.warn('removes from its node what is in no file of --config-dir, and was not registered here', {
        removed,
      });
    for (const { path, body, of } of repairs)
      await link.call('PUT', path, { body, token: of?.token }).catch((error: unknown) => {
        if (!(error instanceof ConsulError) || error.status >= 500 || of === undefined) throw error;
        const remedy =
          of.token && error.status === 403
            ? '. Correct its token, or remove that to use the rights of the agent'
            : '';
        refusals.push(
          `the cluster refuses the ${of.kind} "${of.id}" of ${of.origin ?? 'the HTTP API'}: ${error.message}${remedy}`,
        );
      });
    for (const refusal of refusals) log.error(refusal);
    if (refusals.length > 0) this.syncSoon(REFUSED_RETRY_MS);
    return refusals;
  }

  /** The leader removes a service after its `DeregisterCriticalServiceAfter`. That one must not be put back. */
  private forgetReaped({ services }: HostRecords): void {
    const present = new Set(services.map(({ id }) => plain(id)));
    const reaped = this.checks
      .hopelessServices()
      .map(plain)
      .filter((id) => !present.has(id));
    if (reaped.length > 0)
      this.apply({ removes: ({ kind, id }) => kind === 'service' && reaped.includes(plain(id)) });
  }
}

/** A 404 decides nothing, because the catalogue may still lack what the agent has. */
function falseIfUndecided(error: unknown): false {
  if (error instanceof ConsulError && (error.status === 404 || isOutage(error))) return false;
  throw error;
}

function isFromApi({ origin }: HostRegistration): boolean {
  return origin === undefined;
}

/** Checks without their service. */
function orphansIn(all: readonly HostRegistration[]): readonly HostRegistration[] {
  const owners = new Set(['', ...all.filter(({ kind }) => kind === 'service').map(({ id }) => plain(id))]);
  return all.filter(({ serviceId }) => !owners.has(plain(serviceId)));
}
