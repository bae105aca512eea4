/** Searches for faults of `synod/consensus` with correct machines. `MACHINE_SEEDS=200` searches further. */
import { test } from 'node:test';
import { SEARCHES } from './library-searches.ts';

const SEEDS = Number(process.env['MACHINE_SEEDS'] ?? 1);

for (const [at, { title, run }] of SEARCHES.entries())
  for (const [shift, protocol] of (['raft', 'paxos'] as const).entries())
    test(`${protocol}: ${title}`, async () => {
      for (let seed = 1; seed <= SEEDS; seed++) await run({ seed: (at + shift) * SEEDS + seed, protocol });
    });
