/** The tests that every named world has: its rules hold on both protocols, and it finds each of its planted bugs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type ProtocolUnderTest,
  paxosUnderTest,
  raftUnderTest,
  runWorld,
  WORLDS,
  type WorldName,
} from '@synod/simulator';
import { byEffort, sample } from './effort.ts';

export interface WorldTests {
  readonly name: WorldName;
  readonly rules: string;
  /** Cases of the tally that must occur, since empty worlds would prove nothing. */
  readonly cases: readonly string[];
  /** The short form runs these seeds, and the long form all up to `longSeeds`. */
  readonly shortSeeds: readonly number[];
  readonly longSeeds: number;
  /** Seeds that show a bug at once. If the worlds change, the search just takes longer. */
  readonly knownSeeds: Readonly<Record<string, number>>;
  /** The same for Multi-Paxos. With them, each bug is hunted on both protocols. */
  readonly paxosSeeds?: Readonly<Record<string, number>>;
  /** Bugs that another rule's checker may find first. */
  readonly foundByAnyRule?: boolean;
  /** The rule that breaks first, for a bug where that is not its own. */
  readonly foundBy?: Readonly<Record<string, string>>;
}

/** By default, the seed draws them. */
export interface WorldSize {
  readonly members?: number;
  readonly observers?: number;
}

const HUNT_SEEDS_MAX = 200;

/** A tick that a promise's reaction asks for runs when no reaction is left. */
export const settle = () => new Promise<void>((resolve) => process.nextTick(resolve));

const upTo = (last: number): number[] => Array.from({ length: last }, (_, at) => at + 1);

/** Fails if the seed breaks a rule. @returns the tally of its cases */
export async function checkSeed(
  name: WorldName,
  seed: number,
  protocol: ProtocolUnderTest,
  size: WorldSize = {},
) {
  const { failure, tally } = await runWorld({ name, settle }, seed, { protocol, ...size });
  const flags = Object.entries({ world: name, protocol: protocol.name, seed, ...size });
  assert.equal(
    failure,
    undefined,
    `npm run sim -- ${flags.map((flag) => `--${flag.join(' ')}`).join(' ')} fails`,
  );
  return tally;
}

export function testWorld({
  name,
  rules,
  cases,
  shortSeeds,
  longSeeds,
  knownSeeds,
  paxosSeeds,
  foundByAnyRule,
  foundBy = {},
}: WorldTests): void {
  const world = { name, settle };
  for (const protocol of [raftUnderTest, paxosUnderTest])
    test(`${rules} hold under faults, on ${protocol.name}`, async () => {
      const missing = new Set(['operations', ...cases]);
      for (const seed of byEffort({ short: shortSeeds, long: upTo(longSeeds) })) {
        const tally = await checkSeed(name, seed, protocol);
        for (const [what, count] of Object.entries(tally)) if (count > 0) missing.delete(what);
      }
      assert.deepEqual([...missing], [], 'the worlds have all cases');
    });

  const hunts = sample(WORLDS[name].mutants, 4).flatMap((mutant) => [
    { mutant, protocol: mutant.protocol === 'paxos' ? paxosUnderTest : raftUnderTest, seeds: knownSeeds },
    ...(paxosSeeds === undefined ? [] : [{ mutant, protocol: paxosUnderTest, seeds: paxosSeeds }]),
  ]);
  for (const { mutant, protocol, seeds } of hunts)
    test(`${mutant.of}: the checkers find the planted bug ${mutant.name}, on ${protocol.name}`, async (context) => {
      for (const seed of new Set([seeds[mutant.name] ?? 1, ...upTo(HUNT_SEEDS_MAX)])) {
        const { failure } = await runWorld(world, seed, { protocol, mutant });
        if (failure === undefined) continue;
        assert.notEqual(failure.rule, 'exception', failure.stack);
        if (failure.rule === (foundBy[mutant.name] ?? mutant.of) || foundByAnyRule === true)
          return context.diagnostic(`'${mutant.name}': ${seed},`);
      }
      assert.fail(`none of ${HUNT_SEEDS_MAX} seeds shows that ${mutant.what}`);
    });
}
