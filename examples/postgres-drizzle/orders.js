// Places orders through Drizzle. Kill any member meanwhile: each order is stored exactly once.
//   DATABASE_URL=postgres://… node orders.js [COUNT]
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { inArray } from 'drizzle-orm';
import { drizzle } from 'drizzle-orm/node-postgres';
import pg from 'pg';
import { orders } from './schema.js';

if (!process.env.DATABASE_URL)
  throw new Error('Set DATABASE_URL to the URL that `npm start -- --with postgres` prints.');

const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL });
// Without these listeners, a connection that ends in a fail-over ends the process.
pool.on('error', () => {});
pool.on('connect', (client) => client.on('error', () => {}));
const db = drizzle(pool);

/** Repeats work whose connection has ended. The work must be safe to do twice. */
async function retrying(work) {
  for (let attempt = 1; ; attempt++) {
    try {
      return await work();
    } catch (error) {
      const { code = '', message } = error.cause ?? error;
      const isLostConnection =
        /^(08|57P|ECONN|EPIPE)/.test(code) || message.includes('Connection terminated');
      if (!isLostConnection || attempt === 60) throw error;
      console.log(`trying again: ${message}`);
      await sleep(500);
    }
  }
}

const ids = Array.from({ length: Number(process.argv[2] ?? 100) }, () => randomUUID());
for (const id of ids) {
  // A commit without an answer may have taken effect. The id makes a second attempt harmless.
  await retrying(() => db.insert(orders).values({ id, item: 'tea' }).onConflictDoNothing());
  console.log(`placed ${id}`);
  await sleep(200);
}
const stored = await retrying(() => db.$count(orders, inArray(orders.id, ids)));
console.log(`${ids.length} orders confirmed, ${stored} stored`);
await pool.end();
