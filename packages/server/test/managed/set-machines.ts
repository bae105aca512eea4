/** The machines of one `synod assemble`, on loopback addresses. */

import assert from 'node:assert/strict';
import { randomBytes, randomInt } from 'node:crypto';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { until } from '@synod/network/test/until.ts';
import { SynodProcess } from '../cli/synod-process.ts';
import { ManagedMachine } from './machines.ts';

export class TestSet {
  addresses = addressPattern();
  size = 3;
  flags: string[] = [];
  readonly machines: ManagedMachine[];
  readonly keyFile: string;
  private readonly test: TestContext;

  static async create(test: TestContext, count = 3): Promise<TestSet> {
    const names = Array.from({ length: count }, (_, number) => `s-${number}`);
    return new TestSet(test, await Promise.all(names.map((name) => ManagedMachine.create(test, name))));
  }

  private constructor(test: TestContext, machines: ManagedMachine[]) {
    this.test = test;
    this.machines = machines;
    this.keyFile = this.path('key');
    writeFileSync(this.keyFile, `${randomBytes(32).toString('hex')}\n`);
  }

  /** For what all machines share. */
  path(name: string): string {
    return join(this.machines[0]!.root, name);
  }

  /** Later flags override earlier ones. */
  spawn(number: number, ...flags: string[]): ManagedMachine {
    const machine = this.machines[number]!;
    machine.address = this.addresses.replace('{n}', String(number));
    const { addresses, size, keyFile } = this;
    const place = { addresses, size, name: machine.name, 'base-port': this.machines[0]!.port };
    const options = Object.entries({ ...place, 'cluster-key': keyFile, 'data-dir': machine.directory });
    const words = [...options.map(([name, value]) => `--${name}=${value}`), ...this.flags, ...flags];
    machine.process = new SynodProcess(this.test, ['assemble', ...words]);
    return machine;
  }

  async start(...numbers: number[]): Promise<void> {
    for (const number of numbers) this.spawn(number);
    await this.untilReady(...numbers);
  }

  async untilReady(...numbers: number[]): Promise<void> {
    for (const number of numbers) {
      const { process } = this.machines[number]!;
      const isOver = async () =>
        process.child.exitCode !== null || (await this.probe(number, 'readyz')) === 200;
      await until(isOver, { withinMs: 90_000, everyMs: 100 }).catch(() => {});
      assert.equal(await this.probe(number, 'readyz'), 200, process.said);
    }
  }

  async probe(number: number, path: string): Promise<number | undefined> {
    const url = `http://${this.machines[number]!.address}:${this.machines[0]!.port + 10}/${path}`;
    return (await fetch(url).catch(() => undefined))?.status;
  }

  /** With SIGTERM, all at once. */
  async stop(...numbers: number[]): Promise<void> {
    const processes = numbers.map((number) => this.machines[number]!.process);
    for (const { child } of processes) child.kill();
    for (const process of processes) assert.equal((await process.ended).code, 0, process.said);
  }

  async loseDisk(number: number): Promise<void> {
    await this.machines[number]!.kill();
    rmSync(this.machines[number]!.directory, { recursive: true });
  }

  /** Of a healthy cluster: its id, and the members' ids by name. */
  async members(at = 0): Promise<{ clusterId: string; ids: Record<string, string> }> {
    const machine = this.machines[at]!;
    await machine.synod('health --wait');
    const clusterId = /"ClusterID" : (\d+)/.exec(await machine.synod('member list -w fields'))![1]!;
    const rows = (await machine.synod('member list')).split('\n').map((row) => row.split(', '));
    return { clusterId, ids: Object.fromEntries(rows.map(([id, , name]) => [name, id])) };
  }
}

export function addressPattern(): string {
  return `127.${randomInt(1, 255)}.${randomInt(255)}.1{n}`;
}
