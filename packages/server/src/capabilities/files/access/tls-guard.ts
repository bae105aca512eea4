/** Refuses a request without TLS at both doors, if the policy of its bucket says so. */
import type { FileAccess } from '@synod/coordination/files/model/file-access.ts';
import { FileRefusal } from '@synod/coordination/files/model/file-refusal.ts';
import type { FilePlace } from '@synod/coordination/files/model/file-values.ts';
import {
  NEWEST_TLS,
  namesAction,
  type TlsStatement,
  tlsRefusal,
  tlsStatementsIn,
  tlsVersionOf,
} from '../../../services/access-keys/tls-statements.ts';
import { isLike, mayBeginWith } from '../../../services/access-keys/wildcards.ts';
import { ATTRIBUTE } from '../exchange/attribute-names.ts';
import type { DoorExchange } from '../exchange/door-exchange.ts';
import { DoorRefusal } from '../exchange/door-refusal.ts';
import { CACHED_POLICIES_MAX, POLICY_LIFETIME_MS } from './limits.ts';

export const BUCKET_ARN = 'arn:aws:s3:::';

/** An action of Amazon's policies without `s3:`, and what it is done to. */
export interface PolicyAction {
  readonly action: string;
  /** With an empty key, it is the bucket. */
  readonly place: FilePlace;
  /** The action is done to all objects whose keys begin with the place's key. */
  readonly isFolder?: boolean;
}

type Statements = Promise<readonly TlsStatement[]>;

export class TlsGuard {
  private readonly files: FileAccess;
  /** By bucket. Without it, every request would need a second quorum round. */
  private readonly cached = new Map<string, { readonly statements: Statements; readonly endMs: number }>();

  constructor(files: FileAccess) {
    this.files = files;
  }

  /** Rejects if a policy denies one of the actions. Sees a policy that was removed a moment ago. */
  async require({ request }: DoorExchange, actions: readonly PolicyAction[]): Promise<void> {
    const version = tlsVersionOf(request);
    if (version >= NEWEST_TLS) return;
    for (const asked of actions) {
      const { bucket } = asked.place;
      if (bucket === '') continue;
      const denies = (statement: TlsStatement): boolean =>
        version < statement.versionMin && covers(statement, asked);
      const known = this.cached.get(bucket);
      const isKnown = known !== undefined && performance.now() < known.endMs;
      if (isKnown && !(await known.statements).some(denies)) continue;
      const denial = (await this.lookUp(bucket)).find(denies);
      if (denial !== undefined) throw new DoorRefusal('denied', tlsRefusal(`the bucket ${bucket}`, denial));
    }
  }

  /** After a change of the policy. Other members see it within `POLICY_LIFETIME_MS`. */
  forget(bucket: string): void {
    this.cached.delete(bucket);
  }

  private lookUp(bucket: string): Statements {
    const statements = this.files.ask('bucket', { bucket }).then(
      ({ attributes }) => tlsStatementsIn(attributes[ATTRIBUTE.policy]),
      (error) => {
        if (error instanceof FileRefusal && error.code === 'noSuchBucket') return [];
        this.forget(bucket);
        throw error;
      },
    );
    if (this.cached.size >= CACHED_POLICIES_MAX) this.cached.clear();
    this.cached.set(bucket, { statements, endMs: performance.now() + POLICY_LIFETIME_MS });
    return statements;
  }
}

function covers(
  statement: TlsStatement,
  { action, place: { bucket, key }, isFolder }: PolicyAction,
): boolean {
  const arn = BUCKET_ARN + (key === '' && !isFolder ? bucket : `${bucket}/${key}`);
  return (
    namesAction(statement, `s3:${action}`) &&
    statement.resources.some((pattern) => (isFolder ? mayBeginWith : isLike)(arn, pattern))
  );
}
