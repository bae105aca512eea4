/** Queues and topics in a running member: connects the broker with the HTTP port, the calls of the SDK, the keys and the metrics. */

import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { BURST_ACTIONS } from '@synod/client/queue-messages.ts';
import { type AccessKeys, accessKeysModule } from '@synod/coordination/access-keys/access-keys-module.ts';
import { authModule } from '@synod/coordination/auth/auth-module.ts';
import type { AuthState } from '@synod/coordination/auth/auth-state.ts';
import { type QueueDirectory, queueDirectoryModule } from '@synod/coordination/queues/queue-directory.ts';
import { present } from '@synod/coordination/state/present.ts';
import { type TopicDirectory, topicDirectoryModule } from '@synod/coordination/topics/topic-directory.ts';
import { TimedOut } from '@synod/coordination/waiting/waits.ts';
import { STATUS, type StatusCode } from '@synod/network/grpc/status.ts';
import { sendText } from '@synod/network/http1/text-answers.ts';
import { Counts, Distributions, doubling } from '@synod/runtime/metrics/distribution.ts';
import { UNREF } from '@synod/runtime/time/waiting.ts';
import { kindsOf } from '../../base/admission/admission.ts';
import { BUSY, CLIENT_GONE, WorkRefusal } from '../../base/admission/work-refusal.ts';
import type { BasicHost } from '../../host/host.ts';
import { longRead } from '../../host/long-read.ts';
import { type OwnCall, OwnCallError, WaitingClient } from '../../host/own-calls.ts';
import { unreadiness } from '../../host/readiness.ts';
import { untilVersion } from '../../host/version-wait.ts';
import { NEWEST_TLS } from '../../services/access-keys/tls-statements.ts';
import type { ActionCall, QueueMember } from './actions/action-call.ts';
import { ACTIONS } from './actions/action-list.ts';
import { runBurst } from './actions/bursts.ts';
import { payForSends } from './actions/write-costs.ts';
import { type BrokerHost, QueueBroker } from './broker/broker.ts';
import type { GroupQuestion } from './broker/group-router.ts';
import { catchUp, unavailable } from './broker/service-calls.ts';
import { type LetterHolds, QueueUpkeep } from './broker/upkeep.ts';
import { type ServedQueues, SqsFront, type SqsFrontParts } from './http/front.ts';
import { Signers } from './http/signers.ts';
import { UNAVAILABLE_AFTER_MS } from './model/limits.ts';
import { RequestParameters } from './model/parameters.ts';
import type { SqsSettings } from './model/settings.ts';
import { SqsError, type SqsErrorName, shown, VersionTooLow } from './model/sqs-error.ts';
import { exposureOf } from './model/tls-policy.ts';
import { oldMessageFindings } from './old-messages.ts';
import { commitWithReceipts, KEY_PREFIX, namesQueueKey, queueCaller, rangeOfQueue } from './queue-keys.ts';
import { addQueueMetrics } from './queue-metrics.ts';
import { answerQuestions, type HostReply, NOT_BEGUN } from './streams/question-streams.ts';
import { EVENT_ACTIONS } from './topics/events.ts';
import { TOPIC_ACTIONS } from './topics/topic-actions.ts';
import type { TopicParts } from './topics/topic-call.ts';
import { addTopicMetrics } from './topics/topic-metrics.ts';
import { TopicRegistry } from './topics/topic-registry.ts';

/** The second path is also that of the port of S3, where the first could be a bucket. */
const HEALTH_REQUEST = /^(GET|HEAD) \/_?health$/;

/** Their cost grows with the number of queues, topics or messages. */
const LONG_READ = /^(List(?!QueueTags|TagsFor|MessageMove)|Describe(Queues|Topics)|Peek)/;
const CARRIED_ACTIONS = new Map(BURST_ACTIONS.map((name) => [`${name}Burst`, name]));
const OWN_WORK = kindsOf('synod')('queues in a worker');

/** All other errors are invalid arguments. */
const CALL_STATUS: Partial<Record<SqsErrorName, StatusCode>> = {
  AccessDenied: STATUS.permissionDenied,
  InternalFailure: STATUS.internal,
  NotFound: STATUS.notFound,
  OverLimit: STATUS.resourceExhausted,
  QueueDoesNotExist: STATUS.notFound,
  RequestThrottled: STATUS.resourceExhausted,
  ServiceUnavailable: STATUS.unavailable,
};

/** What a simulated member has too. */
type QueueServerHost = BrokerHost &
  Pick<BasicHost, 'serving' | 'calls' | 'log' | 'metrics' | 'tasks'> &
  Partial<Pick<BasicHost, 'admission' | 'checks'>> & {
    readonly config: Pick<BasicHost['config'], 'accessKeyPassphrases'>;
  };

const throttled = ({ message }: WorkRefusal): SqsError =>
  new SqsError('RequestThrottled', `The request was refused: ${message}.`);
/** Made once, because a flood gets it thousands of times a second. */
const THROTTLED = throttled(BUSY);

export class QueueServer implements SqsFrontParts {
  private readonly host: QueueServerHost;
  private readonly settings: SqsSettings;
  private readonly letters: LetterHolds;
  private readonly starting: Promise<ServedQueues>;
  private readonly seconds = new Distributions(doubling(0.001, 16), (action) => ({ action }));
  private readonly errors = new Counts((error) => ({ error }));
  private started: ServedQueues | undefined;
  private topicParts: TopicParts | undefined;
  private upkeep: QueueUpkeep | undefined;
  private isStopping = false;

  constructor(host: QueueServerHost, settings: SqsSettings, letters: LetterHolds) {
    this.letters = letters;
    this.host = host;
    this.settings = settings;
    this.starting = host.serving.then(() => this.start());
    this.starting.catch((error) => this.failed(error));
    host.metrics.histograms(
      'synod_queue_request_duration_seconds',
      'How long actions on queues take, with the wait of a receive.',
      this.seconds,
    );
    host.metrics.counters('synod_queue_errors_total', 'Requests for queues that failed.', () => this.errors);
    host.checks?.ofMember.push(() => this.upkeep?.findings() ?? []);
    host.calls.keys = {
      prefix: KEY_PREFIX,
      range: (query, caller) => this.forOwnClient((member) => rangeOfQueue(member, query, caller)),
      transact: (command, caller) =>
        namesQueueKey(command)
          ? this.forOwnClient((member) => commitWithReceipts(member, command, caller))
          : undefined,
    };
  }

  /** Undefined until the member serves. */
  get broker(): QueueBroker | undefined {
    return this.started?.member.broker;
  }

  async listen(host: BasicHost): Promise<void> {
    const { listeners, config } = host;
    const front = new SqsFront(this, config.webAccess, host);
    await listeners.http('sqs', this.settings.listenUrls, (request, response) => {
      const { method = '', url = '' } = request;
      if (HEALTH_REQUEST.test(`${method} ${url}`)) void this.tellHealth(host, response);
      else void front.handle(request, response);
    });
  }

  served(): ServedQueues | Promise<ServedQueues> {
    if (this.isStopping) throw unavailable('stopped');
    // A read says at once why the state cannot be had, as under an alarm.
    if (this.started !== undefined) return this.started;
    const starting = catchUp(this.host.service).then(() => this.starting);
    return UNREF.withTimeout(starting, UNAVAILABLE_AFTER_MS, 'the start').catch((error) => {
      throw error instanceof TimedOut ? unavailable('noLeader') : error;
    });
  }

  /** @param ofTopics given only for events, which the HTTP port must not reach */
  async run(name: string, call: ActionCall, ofTopics = TOPIC_ACTIONS.get(name)): Promise<object | undefined> {
    const action = ofTopics
      ? () => ofTopics({ ...call, ...present(this.topicParts, 'a member that serves has its topics') })
      : ACTIONS.get(name);
    if (action === undefined) throw new SqsError('InvalidAction', `Queues have no action ${shown(name)}.`);
    const startedMs = performance.now();
    const { work } = call;
    let output: object | undefined;
    try {
      output = await (work && LONG_READ.test(name) ? longRead(work, () => action(call)) : action(call));
    } catch (error) {
      if (!(error instanceof VersionTooLow && (await untilVersion(this.host, error.version)))) throw error;
      output = await action(call);
    }
    this.seconds.observe(name, (performance.now() - startedMs) / 1000);
    return output;
  }

  failed(error: unknown): SqsError {
    if (error instanceof SqsError) {
      this.errors.add(error.name);
      return error;
    }
    if (error === CLIENT_GONE) return THROTTLED;
    if (error instanceof WorkRefusal) return this.failed(error === BUSY ? THROTTLED : throttled(error));
    this.host.log.error('a request for a queue met a bug', {
      error: (error as Error).stack ?? String(error),
    });
    return this.failed(new SqsError('InternalFailure', 'The request met a bug. See the log of this member.'));
  }

  answer({
    action,
    input,
    caller,
    invocation,
    tlsVersion = NEWEST_TLS,
    client = new WaitingClient(),
  }: OwnCall): Promise<object> {
    return this.forOwnClient(async (member) => {
      const { user } = queueCaller(member, caller);
      const { auth } = member;
      if (EVENT_ACTIONS.has(action) && auth.isEnabled && auth.rights.refusalOfRoot(caller) !== undefined)
        throw new SqsError('AccessDenied', `Only root may call ${action}.`);
      // In a worker, the call has had only its first turn at the member.
      const ownWork = client.work ? undefined : this.host.admission?.begin(OWN_WORK, undefined, user);
      const carried = CARRIED_ACTIONS.get(action);
      const service = TOPIC_ACTIONS.has(action) ? 'sns' : 'sqs';
      const call = {
        member,
        user,
        exposed: exposureOf({ service, action: carried ?? action, input: input as object }, tlsVersion),
        sender: user ?? 'synod',
        input: new RequestParameters(input, 'input'),
        origin: '',
        invocation,
        mayBeRepeated: true,
        client,
        work: client.work ?? ownWork,
      };
      const written = call.work?.keepWrite();
      try {
        if (action.startsWith('Send') || action === 'SetRecurringJob') await payForSends(call, input);
        if (carried !== undefined) return await runBurst(call, (one) => this.run(carried, one));
        return (await this.run(action, call, EVENT_ACTIONS.get(action))) ?? {};
      } finally {
        written?.();
        ownWork?.end();
      }
    });
  }

  /** Answers the questions of a member that lacks a copy. */
  accept(stream: Socket): void {
    answerQuestions<GroupQuestion>(stream, (question, client) => this.reply(question, client));
  }

  /** Takes no new requests, and answers the receives that wait. */
  stop(): void {
    this.isStopping = true;
    this.upkeep?.stop();
    this.broker?.router.stop();
    this.broker?.receivers.stop();
  }

  /** Resolves when other members have the answers to what they had asked before `stop`. */
  async untilAnswered(): Promise<void> {
    await Promise.all(Array.from(this.broker?.groups.open.values() ?? [], (group) => group.untilUnused()));
  }

  /** Before this member serves, the other one must ask another host. */
  private async reply(question: GroupQuestion, client: WaitingClient): Promise<HostReply> {
    try {
      return (await this.broker?.router.reply(question, client)) ?? NOT_BEGUN;
    } catch (error) {
      // The member that asks counts the error.
      const { name, message } = error instanceof SqsError ? error : this.failed(error);
      return { kind: 'failed', name, message };
    }
  }

  private async tellHealth(host: BasicHost, response: ServerResponse): Promise<void> {
    const serves = this.started !== undefined && !this.isStopping;
    const trouble = serves ? await unreadiness(host) : 'this member starts or stops';
    sendText(response, trouble === undefined ? 200 : 503, `${trouble ?? 'ok'}\n`);
  }

  private async start(): Promise<ServedQueues> {
    const { service, follow, log, metrics } = this.host;
    const [directory, topicDirectory, auth, keys] = await Promise.all([
      new Promise<QueueDirectory>((take) => follow(queueDirectoryModule, take)),
      new Promise<TopicDirectory>((take) => follow(topicDirectoryModule, take)),
      new Promise<AuthState>((take) => follow(authModule, take)),
      new Promise<AccessKeys>((take) => follow(accessKeysModule, take)),
    ]);
    if (this.isStopping) throw unavailable('stopped');
    const broker = new QueueBroker(this.host, directory);
    const member = { broker, auth, settings: this.settings, log };
    this.upkeep = new QueueUpkeep(broker, this.host, this.letters);
    this.host.checks?.ofMember.push(() => oldMessageFindings(member));
    addQueueMetrics(metrics, member);
    const topics = new TopicRegistry(broker, topicDirectory);
    this.topicParts = { topics, counts: addTopicMetrics(metrics, member, topics) };
    this.started = {
      member,
      signers: new Signers(service, keys, {
        sqs: this.settings,
        accessKeyPassphrases: this.host.config.accessKeyPassphrases,
      }),
    };
    return this.started;
  }

  private async forOwnClient<Result>(work: (member: QueueMember) => Promise<Result>): Promise<Result> {
    try {
      return await work((await this.served()).member);
    } catch (error) {
      if (error instanceof OwnCallError) throw error;
      const { name, message } = this.failed(error);
      throw new OwnCallError(CALL_STATUS[name] ?? STATUS.invalidArgument, `${name}: ${message}`);
    }
  }
}
