/** A connection to a member for comparisons, over any protocol. Messages are in protobuf format. */
import type { GrpcAnswer } from '../../grpc/channel.ts';

export interface CallChannel {
  /** @param token identifies the user if authentication is enabled */
  unary(path: string, message: Uint8Array, timeoutMs?: number, token?: string): Promise<GrpcAnswer>;
  /** Sends one message and yields the answers until the caller leaves the loop. */
  stream(path: string, message: Uint8Array): AsyncGenerator<Buffer>;
  close(): void;
}

/** Connects to a member of one of the two clusters. */
export type OpenChannel = (member: { readonly clientUrl: string }, whose: 'ours' | 'theirs') => CallChannel;

/** What a comparison of a whole cluster with etcd needs. */
export interface Comparison {
  readonly etcd: CallChannel;
  /** Receive the requests in turn. */
  readonly members: readonly CallChannel[];
  readonly seed: number;
  /** Number of requests. */
  readonly count: number;
}
