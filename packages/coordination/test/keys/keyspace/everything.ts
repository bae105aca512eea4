/** A query for the whole keyspace, as a template for others. */
import { ALL_AFTER, key, type RangeQuery, rangeQuery } from '@synod/coordination';

export const EVERYTHING: RangeQuery = rangeQuery({ from: key('\0'), to: ALL_AFTER });
