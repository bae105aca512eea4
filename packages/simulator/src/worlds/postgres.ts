/** The roles of PostgreSQL (docs/internals/spec/postgres.md). Its parts are in ../postgres. */
import { POSTGRES_MUTANTS } from '../postgres/postgres-mutants.ts';
import { PostgresWorld } from '../postgres/postgres-world.ts';
import { PASSING_FAULTS, type WorldKind } from '../run/world-kind.ts';

export const postgresWorld: WorldKind = {
  mutants: POSTGRES_MUTANTS,
  faults: [...PASSING_FAULTS, 'crashAll', 'slow', 'slowDisk'],
  open(options, settle) {
    const postgres = new PostgresWorld(options, settle);
    return {
      world: postgres.world,
      run: () => postgres.run(),
      tally() {
        const { commits, ...cases } = postgres.tally;
        const { state, upgrades } = postgres.history;
        return { operations: commits, takeovers: state.reign, upgrades, ...cases };
      },
    };
  },
};
