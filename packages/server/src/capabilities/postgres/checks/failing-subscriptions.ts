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
const PGLOGICAL_DATABASES =
  "select distinct format('%I', datname) from pg_stat_activity where backend_type like 'pglogical apply %' and datname is not null order by 1";
const NAMED_MAX = 5;

/** pglogical overrides `synchronous_commit` in its workers, so no setting makes them wait for the tap. */
export async function pglogicalFindings(connection: SqlConnection): Promise<HealthFinding[]> {
  const databases = (await connection.query(PGLOGICAL_DATABASES)).flat();
  if (databases.length === 0) return [];
  return [
    warning(
      `a failover can lose the last changes that pglogical has applied in ${listText(databases)}. It confirms them to its provider before a quorum has them.`,
      'Replace its subscriptions with those of CREATE SUBSCRIPTION. Until then, compare its tables with the provider after each failover. A hand-over loses nothing.',
    ),
  ];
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
    const more = failing.length > NAMED_MAX ? [`${failing.length - NAMED_MAX} more`] : [];
    const names = listText([...failing.slice(0, NAMED_MAX), ...more]);
    return [
      warning(
        `${failing.length > 1 ? `the subscriptions ${names} fail` : `the subscription ${names} fails`}. A publisher keeps its WAL meanwhile.`,
        "This member's log has the error. Remove its cause, and enable the subscription if `disable_on_error` has turned it off. Or drop the subscription.",
      ),
    ];
  }
}
