/** How a member is configured for queues. */
import type { Passphrases } from '../../../host/member-config.ts';

export interface SqsSettings {
  /** Empty: only the SDK and the command line reach the queues through this member. */
  readonly listenUrls: readonly string[];
  /** Region and account only appear in URLs and ARNs. Requests may name any. */
  readonly region: string;
  readonly account: string;
  /** New queues are spread over this many groups. 0: the member is simulated, and has only group 0. */
  readonly groups: number;
  /** Whether other machines are served while the cluster has no access keys and no authentication. */
  readonly allowsUnsigned: boolean;
  readonly hasCooldowns: boolean;
  /** `--encrypted-at-rest`. */
  readonly isEncryptedAtRest?: boolean;
  /** Whether the metrics, which anybody may read, name queues although authentication is on. */
  readonly publishesNames: boolean;
}

export interface SqsConfig {
  readonly sqs: SqsSettings;
  readonly accessKeyPassphrases: Passphrases;
}
