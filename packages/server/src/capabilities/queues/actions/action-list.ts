/** All actions by name: the 23 of Amazon SQS, and Synod's own. */
import type { QueueAction } from './action-call.ts';
import { failMessage, finishMessage, postponeMessage, reportProgress } from './attempts.ts';
import { listFailedJobs, removeFailedJobs, retryFailedJobs } from './failed-jobs.ts';
import { getJobEvents } from './job-events.ts';
import { listJobs } from './job-lists.ts';
import { getJob, removeJob, retryJob } from './jobs.ts';
import { cancelMessageMoveTask, listMessageMoveTasks, startMessageMoveTask } from './move-tasks.ts';
import { peekMessages } from './peek.ts';
import { createQueue, deleteQueue, purgeQueue } from './queue-lifecycle.ts';
import { describeQueues, getQueueUrl, listDeadLetterSourceQueues, listQueues } from './queue-lists.ts';
import {
  addPermission,
  getQueueAttributes,
  listQueueTags,
  removePermission,
  setQueueAttributes,
  tagQueue,
  untagQueue,
} from './queue-settings.ts';
import {
  changeMessageVisibility,
  changeMessageVisibilityBatch,
  deleteMessage,
  deleteMessageBatch,
} from './receipts.ts';
import { cancelReceive, receiveMessage } from './receive.ts';
import { listRecurringJobs, removeRecurringJob, setRecurringJob } from './recurring-jobs.ts';
import { moveQueueToKeys, regulateQueue } from './regulation.ts';
import { sendMessage, sendMessageBatch } from './send.ts';
import { sendJob, sendJobs } from './send-jobs.ts';

export const ACTIONS: ReadonlyMap<string, QueueAction> = new Map(
  Object.entries({
    AddPermission: addPermission,
    CancelMessageMoveTask: cancelMessageMoveTask,
    ChangeMessageVisibility: changeMessageVisibility,
    ChangeMessageVisibilityBatch: changeMessageVisibilityBatch,
    CreateQueue: createQueue,
    DeleteMessage: deleteMessage,
    DeleteMessageBatch: deleteMessageBatch,
    DeleteQueue: deleteQueue,
    GetQueueAttributes: getQueueAttributes,
    GetQueueUrl: getQueueUrl,
    ListDeadLetterSourceQueues: listDeadLetterSourceQueues,
    ListMessageMoveTasks: listMessageMoveTasks,
    ListQueueTags: listQueueTags,
    ListQueues: listQueues,
    PurgeQueue: purgeQueue,
    ReceiveMessage: receiveMessage,
    RemovePermission: removePermission,
    SendMessage: sendMessage,
    SendMessageBatch: sendMessageBatch,
    SetQueueAttributes: setQueueAttributes,
    StartMessageMoveTask: startMessageMoveTask,
    TagQueue: tagQueue,
    UntagQueue: untagQueue,
    CancelReceive: cancelReceive,
    DescribeQueues: describeQueues,
    FailMessage: failMessage,
    FinishMessage: finishMessage,
    GetJob: getJob,
    GetJobEvents: getJobEvents,
    ListFailedJobs: listFailedJobs,
    ListJobs: listJobs,
    ListRecurringJobs: listRecurringJobs,
    MoveQueueToKeys: moveQueueToKeys,
    PeekMessages: peekMessages,
    PostponeMessage: postponeMessage,
    RegulateQueue: regulateQueue,
    RemoveFailedJobs: removeFailedJobs,
    RemoveJob: removeJob,
    RemoveRecurringJob: removeRecurringJob,
    ReportProgress: reportProgress,
    RetryFailedJobs: retryFailedJobs,
    RetryJob: retryJob,
    SendJob: sendJob,
    SendJobs: sendJobs,
    SetRecurringJob: setRecurringJob,
  }),
);
