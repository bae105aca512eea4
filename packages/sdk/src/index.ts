/** `import { connect } from 'synod'`: the client library. Speaks etcd's v3 API, so it works with Synod and with etcd. */
export type { BarrierOptions, Passage } from './barrier.ts';
export type { Cache } from './cache.ts';
export type { Cancellable } from './cancellation.ts';
export type { Configuration, SettingsChange } from './configuration.ts';
export { connect } from './connect.ts';
export type { ConnectOptions } from './connect-options.ts';
export type { ConnectionEvent } from './connection-events.ts';
export type { CandidateOptions, Term } from './election.ts';
export {
  AccessDeniedError,
  ClosedError,
  CompactedError,
  DoNotRetryError,
  ExhaustedError,
  InvalidError,
  JobFailedError,
  LeaseLostError,
  LockNotAcquiredError,
  OutcomeUnknownError,
  SendManyError,
  SynodError,
  type SynodErrorCode,
  TimeoutError,
  TooLargeError,
  UnreachableError,
} from './errors.ts';
export type { HistoryOptions } from './history.ts';
export type { Keys } from './key-selection.ts';
export type { ListOptions, ReadOptions } from './keys.ts';
export type { Lease, LeaseOptions } from './lease.ts';
export type { Lock, LockOptions } from './lock.ts';
export {
  type DeleteOptions,
  type DeleteResult,
  type Operation,
  op,
  type PutOptions,
  type PutResult,
} from './operations.ts';
export type {
  JobListOptions,
  JobPage,
  PeekedMessage,
  Queue,
  QueueCounts,
  RecurringJob,
  RecurringOptions,
} from './queue.ts';
export type { QueueOptions } from './queue-calls.ts';
export type { JobEvent } from './queue-events.ts';
export type { JobError, JobState, QueueJob } from './queue-job.ts';
export type { FailOptions, QueueMessage, ReceiveOptions } from './queue-message.ts';
export type { JobOptions, JobToSend, SendOptions, SentCounts } from './queue-sends.ts';
export type { QueueHandler, QueueWorker, WorkOptions } from './queue-worker.ts';
export type { CallEvent } from './requests.ts';
export type { Job, Run, Schedule, ScheduleClock, ScheduleOptions } from './schedule.ts';
export type { RunRecord, RunsOptions } from './schedule-runs.ts';
export type { Instance, Registration, RegistrationOptions, Service } from './services.ts';
export type { CloseOptions } from './shutdown.ts';
export type { StoredValue } from './stored-value.ts';
export type { Synod } from './synod.ts';
export type { Data } from './text.ts';
export type {
  PublishOptions,
  SubscribeOptions,
  Topic,
  TopicFilter,
  TopicOptions,
  TopicSubscription,
} from './topic.ts';
export { type Condition, type Transaction, type TransactionResult, when } from './transaction.ts';
export type { Change, Watch, WatchOptions } from './watch.ts';
