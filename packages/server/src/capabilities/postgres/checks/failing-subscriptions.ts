/** Finds subscriptions that fail, or can lose changes. PostgreSQL starts a failed worker again and again, and tells only its log. */
import { listText } from '@synod/coordination/order/list-text.ts';
import { type HealthFinding, warning } from '../../../host/health.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';
import { SUBSCRIPTION_LOOKS } from './limits.ts';

/** A worker that cannot connect counts no error before version 19, and receives nothing. */
const SUBSCRIPTIONS = `select s.oid, format('%I in the database %I', subname, datname), errors,
    not subenabled or not exists (select from pg_stat_get_subscription(s.oid) where relid is null and received_lsn is not null)
  from pg_subscription s join pg_database d on d.oid = subdbid,
    lateral (select sum(value::int8) as errors from jsonb_each_text(to_jsonb(pg_stat_get_subscription_stats(s.oid)))
      where key like '%error_count') counted
  where subenabled or subdisableonerr and errors > 0 order by 2`;
/** Origins are in a shared catalogue, and pglogical's subscriptions are not. */
const PGLOGICAL_ORIGINS =
  "select roname from pg_replication_origin where starts_with(roname, 'pgl_') order by 1";
const NAMED_MAX = 5;

/** pglogical overrides `synchronous_commit` in its workers, so no setting makes them wait for the tap. */
export async function pglogicalFindings(connection: SqlConnection): Promise<HealthFinding[]> {
  const origins = (await connection.query(PGLOGICAL_ORIGINS)).flat();
  if (origins.length === 0) return [];
  return [
    warning(
      `a failover can lose the last seconds of changes from ${namesOf(origins)}, because pglogical confirms them before a quorum has them.`,
      'Drop pglogical’s subscriptions, and use CREATE SUBSCRIPTION instead. Until then, compare their tables with the provider after each failover. A hand-over loses nothing.',
    ),
  ];
}

function namesOf(all: readonly string[]): string {
  const more = all.length > NAMED_MAX ? [`${all.length - NAMED_MAX} more`] : [];
  return listText([...all.slice(0, NAMED_MAX), ...more]);
}

export class FailingSubscriptions {
  /** By id: the last looks, the oldest first. */
  private looks = new Map<string, { readonly errors: number; readonly isDown: boolean }[]>();

  /** Call it at even intervals, at one primary. */
  async findings(connection: SqlConnection): Promise<HealthFinding[]> {
    const before = this.looks;
    const rows = await connection.query(SUBSCRIPTIONS);
    this.looks = new Map();
    const failing = rows.flatMap(([id = '', name = '', errors, isDown]) => {
      const looks = [...(before.get(id) ?? []), { errors: Number(errors), isDown: isDown === 't' }].slice(
        -SUBSCRIPTION_LOOKS - 1,
      );
      this.looks.set(id, looks);
      const staysDown =
        looks.length >= SUBSCRIPTION_LOOKS && looks.slice(-SUBSCRIPTION_LOOKS).every((look) => look.isDown);
      return staysDown || Number(errors) - (looks[0]?.errors ?? 0) > 1 ? name : [];
    });
    if (failing.length === 0) return [];
    const names = namesOf(failing);
    return [
      warning(
        `${failing.length > 1 ? `the subscriptions ${names} fail` : `the subscription ${names} fails`}. A publisher keeps its WAL meanwhile.`,
        "This member's log has the error. Remove its cause, and enable the subscription if `disable_on_error` has turned it off. Or drop the subscription.",
      ),
    ];
  }
}
