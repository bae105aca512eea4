/** The drill of "Certificates" in docs/operate/cluster.md. No request and no handshake may fail. */
import assert from 'node:assert/strict';
import { until } from '@synod/network/test/until.ts';
import { MemberHome } from '../../../server/src/member/managed/member-home.ts';
import { Handshakes } from '../handshakes.ts';
import { MANAGED_PORTS } from '../machine.ts';
import { Section } from '../manual.ts';
import type { Drill } from './drill.ts';
import { init } from './managed.ts';
import { untilHealthy } from './members.ts';

const LIFETIME_MS = 60_000;

export const CERTIFICATES: Drill = {
  init,
  async run(site, operator) {
    const { founders, load, access, plan } = site;
    const [on] = founders;
    const section = new Section('cluster', 'Certificates');
    const [rotate, retire] = section.block('authority rotate');
    for (const writer of load.writers) writer.lastError = undefined;
    const ports = founders.flatMap(({ host }, at) => {
      // Clients keep their first file. A peer port must be trusted by another member at every moment.
      const { authority } = MemberHome.open(founders.at(at - 1)!.dataDir)!.files.members;
      return Object.values(MANAGED_PORTS).map(
        (port) => new Handshakes(host, port, port === MANAGED_PORTS.peer ? authority : access.tls!.ca),
      );
    });
    const checkNoFailure = (): void => {
      for (const { address, lastError: cause } of ports)
        if (cause !== undefined) throw new Error(`a handshake with ${address} has failed`, { cause });
      for (const { store, lastError: cause } of load.writers)
        if (cause !== undefined) throw new Error(`a write of ${store.name} has failed`, { cause });
    };

    for (const [line, renewalCount] of [
      [`synod config set ${section.quotes('certificate-lifetime')} 1m`, 1],
      [rotate!, 2],
      [retire!, 2],
    ] as const) {
      await operator.follow([line], { on });
      // The command itself causes a renewal, which does not count.
      const sinceMs = performance.now();
      const areRenewed = (): boolean => {
        checkNoFailure();
        return ports.every((port) => port.renewalsSince(sinceMs) >= renewalCount);
      };
      await until('every port shows new certificates', areRenewed, {
        withinMs: renewalCount * LIFETIME_MS,
        everyMs: 500,
      });
      plan.say(`renewals at each of ${ports.length} ports: ${renewalCount}`);
    }
    await Promise.all([load.stop(), ...ports.map((port) => port.stop())]);
    checkNoFailure();
    for (const { address, seen } of ports)
      assert.notEqual(seen.at(-1)!.issuer, seen[0]!.issuer, `${address} has the old authority`);
    const writeCount = load.writers.reduce((sum, { ledger }) => sum + ledger.acknowledgedCount, 0);
    plan.say(`no failure in ${ports.flatMap(({ seen }) => seen).length} handshakes and ${writeCount} writes`);

    // The links between members have outlasted their certificates. New ones must work too.
    for (const { link } of founders) link.disconnect();
    await untilHealthy(on, operator);
  },
};
