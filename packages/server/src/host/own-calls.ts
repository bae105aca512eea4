/**
 * What one part of a member offers to the clients of another: actions with JSON, which the SDK and the command line call
 * on the addresses for clients, and keys that are computed instead of stored.
 */

import { setImmediate as nextTurn } from 'node:timers/promises';
import type { ActionInput, ActionOutput, ActionRules, OwnService } from '@synod/client/own-calls.ts';
import { assert } from '@synod/consensus';
import type {
  Caller,
  CommandResult,
  Failure,
  RangeQuery,
  RangeResult,
  TransactionCommand,
} from '@synod/coordination';
import { ControlRefusal, refusalOf } from '@synod/coordination/control/ports.ts';
import { keyspaceModule } from '@synod/coordination/keyspace/keyspace-module.ts';
import type { CoordinationService, ServiceFailure } from '@synod/coordination/service/service-api.ts';
import type { Refusal } from '@synod/coordination/state/caller.ts';
import { STATUS, type StatusCode } from '@synod/network/grpc/status.ts';
import { crashOnBug } from '@synod/runtime/time/runtime.ts';
import { kindsOf } from '../base/admission/admission.ts';
import type { RequestKind } from '../base/admission/lanes.ts';
import type { Work } from '../base/admission/work.ts';
import { ConfigFailure } from '../base/flags/config-problem.ts';
import { read } from './service-calls.ts';

/** These need no user. Each of their actions checks a token instead, with `admitByToken`. */
export function takesTokens(service: string): boolean {
  return service === 'join' || service.startsWith('join-');
}

export interface OwnCall {
  readonly service: string;
  readonly action: string;
  readonly input: unknown;
  readonly caller: Caller | undefined;
  /** Equal in all attempts of one call. */
  readonly invocation?: string | undefined;
  /** Of the client's connection, where 0 is none. Undefined for the member's own calls. */
  readonly tlsVersion?: number | undefined;
  readonly client?: WaitingClient;
}

/** Tells a call that its client has hung up. An AbortSignal for each request would cost more than most requests. */
export class WaitingClient {
  isGone = false;
  onGone: (() => void) | undefined;
  /** For an action that needs further turns. Undefined in a worker. */
  work: Work | undefined;

  hangUp(): void {
    this.isGone = true;
    this.onGone?.();
  }
}

/** As `Work.steps`. Without a `Work`, each further step has a turn of the event loop. */
export async function inSteps<Result>(
  steps: Generator<unknown, Result, void>,
  client: WaitingClient | undefined,
): Promise<Result> {
  if (client?.work !== undefined) return await client.work.steps(steps);
  for (let step = steps.next(); ; step = steps.next()) {
    if (step.done === true) return step.value;
    await nextTurn();
  }
}

/** A failure whose message is for the client. */
export class OwnCallError extends Error {
  readonly status: StatusCode;

  constructor(status: StatusCode, message: string) {
    super(message);
    this.status = status;
  }
}

/** Users or roles have changed since the caller's token was issued (A5). Clients then sign in again. */
export class StaleCaller extends OwnCallError {
  constructor() {
    super(STATUS.unauthenticated, 'users or roles have changed: sign in again');
  }
}

const ROOT_NEEDED =
  'the root role. In a managed cluster, the admin.env of each member has the credentials of root';

/** @param needed what the caller lacks if there is a refusal @throws OwnCallError */
export function requireRights(refusal: Refusal | undefined, needed: string): void {
  if (refusal?.code === 'authRevisionOld') throw new StaleCaller();
  if (refusal !== undefined)
    throw new OwnCallError(STATUS.permissionDenied, `permission denied: this needs ${needed}`);
}

export function fieldIn({ input }: OwnCall, name: string): unknown {
  return (input as Record<string, unknown> | null)?.[name];
}

/** @throws OwnCallError */
export function textIn(call: OwnCall, name: string): string {
  const value = fieldIn(call, name);
  if (typeof value === 'string') return value;
  throw new OwnCallError(STATUS.invalidArgument, `the call needs a text as \`${name}\``);
}

/** @throws OwnCallError */
export function textsIn(call: OwnCall, name: string): string[] {
  const list = fieldIn(call, name);
  if (Array.isArray(list) && list.every((item) => typeof item === 'string')) return list;
  throw new OwnCallError(STATUS.invalidArgument, `the call needs a list of texts as \`${name}\``);
}

/** The result of a read or a command. @throws OwnCallError if it failed */
export function answered<Result>(result: Result): Exclude<Result, Failure | ServiceFailure> {
  const refusal = refusalOf(result);
  if (refusal === undefined) return result as Exclude<Result, Failure | ServiceFailure>;
  const failed = result as Failure | ServiceFailure;
  if (failed.kind === 'failure' && failed.reason.code === 'authRevisionOld') throw new StaleCaller();
  throw new OwnCallError(STATUS[refusal.status], refusal.message);
}

/** Only requests that name the prefix see these keys. Both methods reject with OwnCallError. */
export interface ComputedKeys {
  readonly prefix: string;
  range(query: RangeQuery, caller: Caller | undefined): Promise<RangeResult>;
  /** Undefined: the transaction has none of these keys. */
  transact(
    command: TransactionCommand,
    caller: Caller | undefined,
  ): Promise<CommandResult | ServiceFailure> | undefined;
}

/** What the audit log says about a call. */
export interface AuditRules {
  readonly fields: RegExp;
  readonly outputFields?: RegExp | undefined;
  /** For an action that may find nothing to change. */
  readonly wasIdle?: (action: string, output: () => object | undefined) => boolean;
}

/** For a service whose actions are those of another protocol, with rights of their own. */
export interface ForeignService {
  readonly name: string;
  /** `reads` get no line. */
  readonly audit: AuditRules & { readonly reads: RegExp };
}

export type Handlers<Actions> = {
  readonly [Name in keyof Actions]: (
    input: ActionInput<Actions[Name]>,
    call: OwnCall,
  ) => ActionOutput<Actions[Name]> | Promise<ActionOutput<Actions[Name]>>;
};

const KINDS = kindsOf('synod');
const URGENT_KINDS = kindsOf('synod', /./);

type Answer = (call: OwnCall) => Promise<object>;
type Rights = Pick<CoordinationService, 'ask' | 'accessRefusal' | 'hasLeader'>;

/** Dispatches the calls, and checks their rights and input as they are declared. The caller has signed the user in. */
export class OwnCalls {
  keys: ComputedKeys | undefined;
  /** At an observer or in a namespace: where to find the services that it lacks. */
  elsewhere: (() => string) | undefined;
  readonly declared = new Map<string, OwnService | ForeignService>();
  private readonly answers = new Map<string, Answer>();
  private readonly rights: () => Rights;

  constructor(rights: () => Rights) {
    this.rights = rights;
  }

  /** `load` is called at the first call, so that the code of the actions may load on demand. */
  serve<Actions>(
    service: OwnService<Actions>,
    load: () => NoInfer<Handlers<Actions> | Promise<Handlers<Actions>>>,
  ): void {
    let handlers: ReturnType<typeof load> | undefined;
    this.serveAll(service, async (call) => {
      handlers ??= load();
      return (await (await handlers)[call.action as keyof Actions](call.input as never, call)) as object;
    });
  }

  /** With one function for all actions. */
  serveAll<Actions>(service: OwnService<Actions>, answer: Answer): void {
    this.declare(service);
    this.forward(service.name, async (call) => {
      await this.admit(service as OwnService, call);
      return await answer(
        typeof call.input === 'object' && call.input !== null ? call : { ...call, input: {} },
      );
    });
  }

  /** For a service that another member answers, and checks. */
  passOn<Actions>(service: OwnService<Actions>, answer: Answer): void {
    this.declare(service);
    this.forward(service.name, answer);
  }

  /** For the audit log, if `forward` gives the answer. */
  declare<Actions>(service: OwnService<Actions> | ForeignService): void {
    const declared = service as OwnService | ForeignService;
    const rules = 'actions' in declared ? Object.values(declared.actions) : [];
    assert(
      rules.every(({ access }) => (access === 'token') === takesTokens(service.name)),
      'the name of a service tells whether it needs a user',
    );
    this.declared.set(service.name, declared);
  }

  /** Checks nothing. The receiver does. */
  forward(service: string, answer: Answer): void {
    this.answers.set(service, answer);
  }

  isLocal(service: string): boolean {
    const declared = this.declared.get(service);
    return declared !== undefined && 'actions' in declared && declared.isLocal === true;
  }

  /** An operator's commands are urgent, and so is more time for a message. */
  kindOf({ service, action }: Pick<OwnCall, 'service' | 'action'>): RequestKind {
    const declared = this.declared.get(service);
    if (declared === undefined) return KINDS('other');
    if (action.startsWith('ChangeMessageVisibility')) return URGENT_KINDS(`${service} renewal`);
    const rules = 'actions' in declared ? rulesOf(declared, action) : undefined;
    if (rules === undefined) return KINDS(service);
    return (rules.access === 'root' || this.isLocal(service) ? URGENT_KINDS : KINDS)(`${service} ${action}`);
  }

  /** Undefined: the call gets no line. An unknown action gets one without a target. */
  auditRulesOf(service: string, action: string): AuditRules | undefined {
    const declared = this.declared.get(service);
    if (declared !== undefined && 'audit' in declared)
      return declared.audit.reads.test(action) ? undefined : declared.audit;
    const { audit = [], auditOfOutput } = (declared && rulesOf(declared, action)) ?? {};
    const patternOf = (fields: readonly string[]): RegExp => new RegExp(`^(${fields.join('|')})$`);
    if (audit === 'none') return undefined;
    return { fields: patternOf(audit), outputFields: auditOfOutput && patternOf(auditOfOutput) };
  }

  /** Rejects with OwnCallError. */
  async call(call: OwnCall): Promise<object> {
    const answer = this.answers.get(call.service);
    if (answer === undefined && this.elsewhere !== undefined)
      throw new OwnCallError(STATUS.failedPrecondition, this.elsewhere());
    if (answer === undefined)
      throw new OwnCallError(
        STATUS.unimplemented,
        `this member serves only ${[...this.answers.keys()].join(', ')}`,
      );
    try {
      return await answer(call);
    } catch (error) {
      crashOnBug(error);
      if (error instanceof ConfigFailure) throw new OwnCallError(STATUS.failedPrecondition, error.message);
      throw error instanceof ControlRefusal ? new OwnCallError(STATUS[error.status], error.message) : error;
    }
  }

  /** For an action of `access: 'user'` whose input asks for more. @throws OwnCallError */
  requireRoot({ caller }: OwnCall): void {
    requireRights(this.rights().accessRefusal(caller, 'root'), ROOT_NEEDED);
  }

  private async admit(service: OwnService, call: OwnCall): Promise<void> {
    const rules = rulesOf(service, call.action);
    if (rules === undefined)
      throw new OwnCallError(
        STATUS.unimplemented,
        `the actions of ${service.name} are ${Object.keys(service.actions).join(', ')}`,
      );
    const { access, quorumRound, needs = {} } = rules;
    const rights = this.rights();
    const check = () => (access === 'root' ? rights.accessRefusal(call.caller, 'root') : undefined);
    const isCurrent = quorumRound === 'always' || rights.hasLeader;
    const refusal = quorumRound ? answered(await read(rights, keyspaceModule, isCurrent, check)) : check();
    requireRights(refusal, ROOT_NEEDED);
    for (const [name, kind] of Object.entries(needs)) (kind === 'text' ? textIn : textsIn)(call, name);
  }
}

function rulesOf({ actions }: OwnService, action: string): ActionRules | undefined {
  return Object.hasOwn(actions, action) ? (actions[action] as ActionRules) : undefined;
}
