/** The drill's load: transfers between accounts. No constraint keeps a transfer from counting twice, so only its id can. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '@synod/network/test/until.ts';
import type { MemberProcess } from '../../harness/member-process.ts';
import { SeededRandom } from '../../harness/seeded-random.ts';
import { PATIENCE_MS, type SqlCluster, type SqlRequest } from './sql-cluster.ts';

const ACCOUNTS = 100;
const CLIENTS = 8;
const PAGE_ROWS = 10_000;
const COLUMNS = 'position, id, at, token';

type Receipt = { position: number };

export class Ledger {
  /** Whether transfers use the command of version 2. */
  isConditional = false;
  readonly acknowledged: { request: SqlRequest; receipt: Receipt }[] = [];
  private readonly balances = new Array<number>(ACCOUNTS).fill(0);
  private readonly random = new SeededRandom(1);
  private readonly cluster: SqlCluster;
  private sent = 0;

  constructor(cluster: SqlCluster) {
    this.cluster = cluster;
  }

  /** Each client sends a transfer `everyMs`. Resolves when `work` is done and every transfer has its answer. */
  async during(everyMs: number, work: () => Promise<void>): Promise<void> {
    await this.cluster.execute(
      ['CREATE TABLE accounts (id INTEGER PRIMARY KEY, balance)'],
      ['INSERT INTO accounts SELECT key, value FROM json_each(?)', JSON.stringify(this.balances)],
      [
        'CREATE TABLE transfers (position INTEGER PRIMARY KEY, id, at DEFAULT CURRENT_TIMESTAMP, token DEFAULT (random()))',
      ],
    );
    let isDone = false;
    const clients = Array.from({ length: CLIENTS }, async () => {
      while (!isDone) await Promise.all([this.transfer(), sleep(everyMs)]);
    });
    await Promise.all([...clients, work().finally(() => (isDone = true))]);
  }

  async progress(count = CLIENTS + 1): Promise<void> {
    const goal = this.acknowledged.length + count;
    await until('transfers go on', () => this.acknowledged.length >= goal, { withinMs: PATIENCE_MS });
  }

  async verify(member: MemberProcess): Promise<void> {
    const receipts = this.acknowledged
      .map(({ receipt }) => receipt)
      .sort((left, right) => left.position - right.position);
    for (let at = 0; at <= receipts.length; at += PAGE_ROWS) {
      const rows = await this.cluster.query(
        member,
        `SELECT ${COLUMNS} FROM transfers LIMIT ? OFFSET ?`,
        PAGE_ROWS,
        at,
      );
      assert.deepEqual(
        rows,
        receipts.slice(at, at + PAGE_ROWS),
        `${member.name} has other transfers than were acknowledged`,
      );
    }
    const balances = await this.cluster.query(member, 'SELECT balance FROM accounts');
    assert.deepEqual(
      balances,
      this.balances.map((balance) => ({ balance })),
      `${member.name} has other balances`,
    );
  }

  private async transfer(): Promise<void> {
    const { random, acknowledged } = this;
    const [from, to, amount] = [random.below(ACCOUNTS), random.below(ACCOUNTS), 1 + random.below(1000)];
    const id = `transfer-${this.sent++}`;
    const statements = [
      [`INSERT INTO transfers (id) VALUES (?) RETURNING ${COLUMNS}`, id],
      ['UPDATE accounts SET balance = balance - ? WHERE id = ?', amount, from],
      ['UPDATE accounts SET balance = balance + ? WHERE id = ?', amount, to],
    ];
    const request = this.isConditional
      ? {
          id,
          route: 'POST /execute-if',
          body: { statements, condition: ['SELECT 1 FROM accounts WHERE id = ?', to] },
        }
      : { id, route: 'POST /execute', body: { statements } };
    acknowledged.push({ request, receipt: await this.receiptOf(request) });
    this.balances[from]! -= amount;
    this.balances[to]! += amount;
    if (!random.chance(0.1)) return;
    // Kills lose few answers. So clients also repeat transfers from before restarts and snapshots.
    const earlier = random.pick(acknowledged.slice(-10_000));
    assert.deepEqual(
      await this.receiptOf(earlier.request),
      earlier.receipt,
      'a repeated id got another result',
    );
  }

  private async receiptOf(request: SqlRequest): Promise<Receipt> {
    return (await this.cluster.request<[{ rows: [Receipt] }]>(request))[0].rows[0];
  }
}
