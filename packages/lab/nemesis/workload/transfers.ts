/** Transactions move amounts between accounts. Every list of the accounts must balance, even a stale one. */
import { op, type Synod, when } from '@synod/sdk';
import type { Pair } from '../../interop/consul/npm-client.ts';
import { judgeBalances } from '../verdict/atomic-rule.ts';
import type { Actor } from './actor.ts';
import { type ConsulClient, consulTransaction } from './drivers.ts';

export const ACCOUNT_PREFIX = 'account/';
const ACCOUNTS = 5;

interface Account {
  readonly key: string;
  readonly balance: number;
  /** Of the last change. 0 if the key does not exist yet. */
  readonly revision: number;
}

interface Bank<Client> {
  list(client: Client, stale: boolean): Promise<readonly Account[]>;
  /** Writes all balances, if no account has changed since its revision. */
  update(client: Client, accounts: readonly Account[]): Promise<boolean>;
}

export function transfer<Client>(actor: Actor<Client>, bank: Bank<Client>): void {
  const { stage, random } = actor;
  actor.repeat('transfers', async (worked) => {
    await stage.turn();
    const stale = random.chance(0.3);
    const listed = await actor.call({ kind: 'balances', stale }, (client) => bank.list(client, stale));
    judgeBalances(
      stage.findings,
      actor.name,
      listed.map(({ balance }) => balance),
    );
    for (const { key, balance, revision } of listed)
      stage.log.expectValue(actor.name, { key, value: `${balance}`, revision });
    stage.findings.judged++;
    const [first, amount] = [random.below(ACCOUNTS), 1 + random.below(100)];
    const accounts = [-amount, amount].map((change, i) => {
      const key = `${ACCOUNT_PREFIX}${(first + i) % ACCOUNTS}`;
      const { balance = 0, revision = 0 } = listed.find((account) => account.key === key) ?? {};
      return { key, balance: balance + change, revision };
    });
    await stage.turn();
    if (await actor.call({ kind: 'transfer', accounts }, (client) => bank.update(client, accounts))) worked();
  });
}

export const SDK_BANK: Bank<Synod> = {
  async list(client, stale) {
    const accounts: Account[] = [];
    for await (const { key, value, revision } of client.list({ prefix: ACCOUNT_PREFIX }, { stale }))
      accounts.push({ key, balance: Number(value), revision });
    return accounts;
  },
  async update(client, accounts) {
    const { succeeded } = await client.transaction({
      if: accounts.map(({ key, revision }) => when(key).revision(revision)),
      do: accounts.map(({ key, balance }) => op.put(key, `${balance}`)),
    });
    return succeeded;
  },
};

export const CONSUL_BANK: Bank<ConsulClient> = {
  async list(client, stale) {
    const options = { key: ACCOUNT_PREFIX, recurse: true, stale };
    const pairs = ((await client.kv.get(options)) ?? []) as Pair[];
    return pairs.map(({ Key, Value, ModifyIndex }) => ({
      key: Key,
      balance: Number(Value),
      revision: ModifyIndex,
    }));
  },
  update: (client, accounts) =>
    consulTransaction(
      client,
      accounts.map(({ key, balance, revision }) => ({
        Verb: 'cas',
        Key: key,
        Value: btoa(`${balance}`),
        Index: revision,
      })),
    ),
};
