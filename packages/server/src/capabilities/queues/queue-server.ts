/** Queues in a running member: connects the broker with the HTTP port, the calls of the SDK, the keys and the metrics. */
import { accessKeysModule } from '@synod/coordination/access-keys/access-keys-module.ts';
import { authModule } from '@synod/coordination/auth/auth-module.ts';
import { queueDirectoryModule } from '@synod/coordination/queues/queue-directory.ts';
import { STATUS, type StatusCode } from '@synod/network/grpc/status.ts';
import { HttpListener } from '../../host/http/http-listener.ts';
import { type OwnCall, OwnCallError, WaitingClient } from '../../host/own-calls.ts';
import type { ProtocolHost } from '../../host/protocol.ts';
import { Counts, Distributions, doubling } from '../../metrics/distribution.ts';
import type { ActionCall, QueueMember } from './actions/action-call.ts';
import { ACTIONS } from './actions/action-list.ts';
import { QueueBroker } from './broker/broker.ts';
import { Receivers } from './broker/receivers.ts';
import { inTime, stateOf, unavailable } from './broker/service-calls.ts';
import { QueueUpkeep } from './broker/upkeep.ts';
import { type ServedQueues, SqsFront, type SqsFrontParts } from './http/front.ts';
import { Signers } from './http/signers.ts';
import { RequestParameters } from './model/parameters.ts';
import type { SqsConfig } from './model/settings.ts';
import { SqsError, type SqsErrorName, shown } from './model/sqs-error.ts';
import { commitWithReceipts, KEY_PREFIX, namesQueueKey, queueCaller, rangeOfQueue } from './queue-keys.ts';
import { addQueueMetrics } from './queue-metrics.ts';

/** All other errors are invalid arguments. */
const CALL_STATUS: Partial<Record<SqsErrorName, StatusCode>> = {
  AccessDenied: STATUS.permissionDenied,
  InternalFailure: STATUS.internal,
  OverLimit: STATUS.resourceExhausted,
  QueueDoesNotExist: STATUS.notFound,
  RequestThrottled: STATUS.resourceExhausted,
  ServiceUnavailable: STATUS.unavailable,
};

export class QueueServer implements SqsFrontParts {
  listener: HttpListener | undefined;
  private readonly host: ProtocolHost;
  private readonly config: SqsConfig;
  private readonly starting: Promise<ServedQueues>;
  private readonly seconds = new Distributions(doubling(0.001, 16), (action) => ({ action }));
  private readonly errors = new Counts((error) => ({ error }));
  private started: ServedQueues | undefined;
  private upkeep: QueueUpkeep | undefined;
  private isStopping = false;

  /** @param serving resolves when the member serves */
  constructor(host: ProtocolHost, config: SqsConfig, serving: Promise<unknown>) {
    this.host = host;
    this.config = config;
    this.starting = serving.then(() => this.start());
    this.starting.catch((error) => this.failed(error));
    host.metrics.histograms(
      'synod_queue_request_duration_seconds',
      'How long actions on queues take, with the wait of a receive.',
      this.seconds,
    );
    host.metrics.counters('synod_queue_errors_total', 'Requests for queues that failed.', () => this.errors);
    host.calls.keys = {
      prefix: KEY_PREFIX,
      range: (query, caller) => this.forOwnClient((member) => rangeOfQueue(member, query, caller)),
      transact: (command, caller) =>
        namesQueueKey(command)
          ? this.forOwnClient((member) => commitWithReceipts(member, command, caller))
          : undefined,
    };
  }

  async listen(): Promise<void> {
    const { log, connections } = this.host;
    const front = new SqsFront(this, this.config.webAccess);
    this.listener = await HttpListener.open({
      urls: this.config.sqs.listenUrls,
      tls: this.config.clientTls,
      handler: (request, response) => void front.handle(request, response),
      connections,
      onTrouble: (error) =>
        log.warn("an SQS client's connection could not be taken", { error: error.message }),
      onRefused: (address, reason) =>
        log.warn(`rejected connection on the SQS endpoint: ${reason}`, { 'remote-addr': address }),
    });
  }

  served(): ServedQueues | Promise<ServedQueues> {
    if (this.isStopping) throw unavailable('stopped');
    return this.started ?? inTime(this.starting);
  }

  async run(name: string, call: ActionCall): Promise<object | undefined> {
    const action = ACTIONS.get(name);
    if (action === undefined) throw new SqsError('InvalidAction', `Queues have no action ${shown(name)}.`);
    const startedMs = performance.now();
    const output = await action(call);
    this.seconds.observe(name, (performance.now() - startedMs) / 1000);
    return output;
  }

  failed(error: unknown): SqsError {
    if (error instanceof SqsError) {
      this.errors.add(error.name);
      return error;
    }
    this.host.log.error('a request for a queue met a bug', {
      error: (error as Error).stack ?? String(error),
    });
    return this.failed(new SqsError('InternalFailure', 'The request met a bug. See the log of this member.'));
  }

  answer({ action, input, caller, invocation, client = new WaitingClient() }: OwnCall): Promise<object> {
    return this.forOwnClient(async (member) => {
      const { user } = queueCaller(member, caller);
      const call = {
        member,
        user,
        sender: user ?? 'synod',
        input: new RequestParameters(input, 'input'),
        origin: '',
        invocation,
        mayBeRepeated: true,
        client,
      };
      return (await this.run(action, call)) ?? {};
    });
  }

  /** Takes no new requests, and answers the receives that wait. */
  shutDown(): void {
    this.isStopping = true;
    this.listener?.shutDown();
    this.upkeep?.stop();
    this.started?.member.receivers.stop();
  }

  private async start(): Promise<ServedQueues> {
    const { service, log, metrics } = this.host;
    const [directory, auth, keys] = await Promise.all([
      stateOf(service, queueDirectoryModule),
      stateOf(service, authModule),
      stateOf(service, accessKeysModule),
    ]);
    if (this.isStopping) throw unavailable('stopped');
    const broker = new QueueBroker(this.host, directory);
    const member = { broker, receivers: new Receivers(broker), auth, settings: this.config.sqs, log };
    this.upkeep = new QueueUpkeep(broker, log);
    addQueueMetrics(metrics, member);
    this.started = { member, signers: new Signers(service, keys, this.config) };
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
