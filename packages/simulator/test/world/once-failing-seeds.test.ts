/**
 * Seeds that once found a bug, each with its cause. After a change of the simulator a seed may give another world; the cause
 * still says what happened.
 */

import { test } from 'node:test';
import { paxosUnderTest } from '../../src/checkers/paxos/paxos-under-test.ts';
import type { ProtocolUnderTest } from '../../src/checkers/protocol-under-test.ts';
import { raftUnderTest } from '../../src/checkers/raft/raft-under-test.ts';
import { World } from '../../src/run/world.ts';
import { byEffort } from '../effort.ts';

interface OnceFailing {
  readonly seed: number;
  readonly protocol: ProtocolUnderTest;
  readonly what: string;
  /** Set if `--protocol both` found the bug, whose worlds have clients with errands. */
  readonly errands?: true;
}

const STATE_AHEAD = 'R21 the only member with a snapshot considered fewer slots chosen than its state held';

const ONCE_FAILING: readonly OnceFailing[] = [
  {
    seed: 203_960,
    protocol: paxosUnderTest,
    what: 'P15 one step confirms a read round and then changes the membership',
  },
  {
    seed: 213_964,
    protocol: raftUnderTest,
    what: 'C19 hundreds of leases expire together, and each tick ends only one',
  },
  {
    seed: 309_702,
    protocol: raftUnderTest,
    what: 'C19 a keep-alive that was under way for fourteen seconds renews a lease after everything healed',
  },
  {
    seed: 408_855,
    protocol: paxosUnderTest,
    what: 'P6 an overtaken leader proposes under the membership that its successor has replaced',
  },
  {
    seed: 416_300,
    protocol: paxosUnderTest,
    what: 'P17 a new leader resumed an old change of membership before the one that it had just recovered was over',
  },
  { seed: 250, protocol: paxosUnderTest, errands: true, what: STATE_AHEAD },
  { seed: 1450, protocol: paxosUnderTest, errands: true, what: STATE_AHEAD },
  { seed: 70_358, protocol: raftUnderTest, what: 'S11 watchers polled for rows that waited for the disk' },
];

for (const { seed, protocol, what, errands = false } of byEffort({
  short: ONCE_FAILING.slice(-2),
  long: ONCE_FAILING,
}))
  test(`${what} (${protocol.name}, seed ${seed})`, () => new World({ seed, protocol, errands }).run());
