/**
 * Makes a member the only one of its group by writing to its journal before it is opened. For operators who know that
 * the other members are lost. Everything that only those members held is lost too. If one of them runs again, it forms
 * a second cluster with the same name.
 */
import type { SnapshotMeta } from '../core/effects.ts';
import type { ForcedMembership, SurvivorRules } from '../core/survivors.ts';
import type { JournalError } from '../journal/journal-error.ts';
import { type JournalOptions, openJournal } from '../journal/open.ts';
import { NO_TICKET, ticket } from '../vocabulary/numbers.ts';

export type ForceResult =
  /** `entries` is the number of entries after the snapshot. 0 means that there was nothing to force. */
  { readonly ok: true; readonly entries: number } | { readonly ok: false; readonly error: JournalError };

/**
 * The change is durable when `done` is called.
 * @throws MalformedBytes if the journal has a version that this release cannot read
 */
export function forceAlone(
  options: JournalOptions,
  forced: ForcedMembership,
  done: (result: ForceResult) => void,
): void {
  openJournal(options, (opened) => {
    if (!opened.ok) {
      done(opened);
      return;
    }
    const { journal, recovered } = opened;
    const records = forced(recovered, options.identity.memberId);
    let failure: JournalError | undefined;
    journal.attach({
      durable: () => {},
      synced: () => {},
      failed: (error) => {
        failure = { kind: 'disk', error };
      },
    });
    if (records.length > 0) journal.append(ticket(NO_TICKET + 1), records);
    journal.close(() =>
      done(
        failure === undefined
          ? { ok: true, entries: records.length === 0 ? 0 : recovered.entries.length }
          : { ok: false, error: failure },
      ),
    );
  });
}

/**
 * Makes a journal begin after a committed position of its group, as if a snapshot had arrived there. For a member without a state
 * and without a vote, whose log may have entries that the group has given up. `done` gets the error, if there is one.
 */
export function beginLogAt(
  options: JournalOptions,
  start: SnapshotMeta,
  rules: Pick<SurvivorRules, 'hardStateAt'>,
  done: (error: JournalError | undefined) => void,
): void {
  // An attempt that was interrupted has left gaps.
  openJournal({ ...options, check: () => undefined }, (opened) => {
    if (!opened.ok) return done(opened.error);
    const { journal, recovered } = opened;
    journal.attach({ durable() {}, synced() {}, failed: (error) => done({ kind: 'disk', error }) });
    journal.beginAnew(start, rules.hardStateAt(recovered, start), () => journal.close(() => done(undefined)));
  });
}
