/** The command that publishes, and its result (docs/internals/spec/topics.md). */
import type { AcceptedMessage, PartAddress } from '../queues/queue-commands.ts';
import type { Revision } from '../state/values.ts';

/** Messages in one command. */
export const PUBLICATIONS_MAX = 1_000;
/** The digits of a sequence number that `numberAt` stands for. */
export const NUMBER_DIGITS = 19;

/** Puts messages into all their queues, or into the outbox for those of other groups. The proposer has applied the filters. */
export interface Publish {
  readonly module: 'topics';
  readonly kind: 'publish';
  /** Equal in all attempts of one call. Empty: the client has no such id. */
  readonly invocation: string;
  /** Stands for a source of events and their target. Empty: the messages are no events. */
  readonly stream: string;
  readonly messages: readonly PublishedMessage[];
}

export interface PublishedMessage {
  /** One character for each byte. */
  readonly id: string;
  /** In the stream. The message counts only if this is above that of all before it. */
  readonly sequence: number;
  /** Empty: the message is never a duplicate. */
  readonly deduplication: string;
  readonly strand: number;
  readonly priority: number;
  /** Subscriptions differ in the form that they ask for. Each form is in the log once. */
  readonly forms: readonly PublishedForm[];
}

export interface PublishedForm {
  readonly content: Uint8Array;
  /** Where in the content the number of the message is written, which only the log can give. 0: nowhere. */
  readonly numberAt: number;
  readonly to: readonly PartAddress[];
}

export type PublishOutcome =
  /** `messages` has the numbers of those with a deduplication id, in their order. */
  | { readonly kind: 'published'; readonly messages: readonly AcceptedMessage[] }
  /** Too many ids are remembered. Nothing was published. */
  | { readonly kind: 'topicBusy' }
  /** The command has a value that no member would propose. It had no effect. */
  | { readonly kind: 'topicOutOfRange' };

export type PublishResult = PublishOutcome & { readonly revision: Revision };
