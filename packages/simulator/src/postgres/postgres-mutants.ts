/** Planted bugs in PostgreSQL's roles. Each changes production objects, or their ports, after they were made. */
import { stateAfter } from '@synod/coordination/postgres/log/log-state.ts';
import { type Mutant, plant } from '../members/mutant.ts';
import type { ModelledStandby } from './modelled-server.ts';
import type { SupervisedLife } from './postgres-member.ts';
import type { WalHistory } from './wal-history.ts';

export interface PostgresMutant extends Mutant {
  readonly supervised?: (life: SupervisedLife) => void;
  readonly history?: (history: WalHistory) => void;
}

/** The supervisor's private parts. */
interface SupervisorInside {
  readonly failedTerms: { add(): void };
  serve(...parts: unknown[]): Promise<unknown>;
  claim(role: string): Promise<unknown>;
}

const inside = ({ supervisor }: SupervisedLife) => supervisor as unknown as SupervisorInside;

function changeStandbys({ steps }: SupervisedLife, change: (standby: ModelledStandby) => void): void {
  plant(steps, 'startStandby', (start) => async () => {
    const standby = await start();
    change(standby);
    return standby;
  });
}

export const POSTGRES_MUTANTS: readonly PostgresMutant[] = [
  {
    name: 'rewind-after-power-cut',
    of: 'PG13',
    what: 'the files of a former primary are used again after a power cut',
    supervised: ({ site }) => Object.defineProperty(site.ports.directory, 'pageCache', { value: 'any' }),
  },
  {
    name: 'old-standby-promoted',
    of: 'PG3',
    what: 'a standby is promoted before it has all WAL, and the rest passes for an unfinished record',
    supervised(life) {
      life.steps.isUnfinishedRecord = () => true;
      changeStandbys(life, (standby) =>
        plant(standby, 'receive', (receive) => (_, reign) => receive(0, reign)),
      );
    },
  },
  {
    name: 'interrupted-upgrade-trusted',
    of: 'PG15',
    what: 'the files count as cleanly stopped after an upgrade was interrupted',
    supervised: (life) =>
      plant(inside(life), 'serve', (serve) => async (...parts) => {
        const ending = await serve(...parts);
        return life.supervisor.role === 'upgrading' || ending;
      }),
  },
  {
    name: 'late-upgrade-decides',
    of: 'PG15',
    what: 'the deciding entry of an interrupted upgrade counts after a takeover',
    history(history) {
      history.rule = (state, entry) => {
        const { command } = entry;
        if (command.kind !== 'upgrade' || command.database.founding <= (state.database?.founding ?? 0))
          return stateAfter(state, entry);
        const frozen = { ...state, phase: 'upgrading', seedBytes: command.base.bytes, endLsn: 0 } as const;
        return stateAfter(frozen, { ...entry, reign: state.reign });
      };
    },
  },
  {
    name: 'promoted-without-distrust',
    of: 'PG4',
    what: 'a promotion leaves the mark `trusted` on the disk',
    supervised({ site: { ports }, supervisor }) {
      // The assertion would find it at once. This shows that a seed finds the harm too.
      plant(
        ports.directory,
        'isTrusted',
        (isTrusted) => (id) =>
          supervisor.role !== 'promoting' && supervisor.role !== 'recovering' && isTrusted(id),
      );
      plant(ports.directory, 'distrust', (distrust) => async () => {
        if (supervisor.role !== 'promoting') await distrust();
      });
    },
  },
  {
    name: 'rewind-keeps-mark',
    of: 'PG13',
    what: "the primary's mark stays during a rewind",
    supervised: ({ site: { ports }, supervisor }) =>
      plant(ports.directory, 'distrust', (distrust) => async () => {
        if (supervisor.role !== 'rewinding') await distrust();
      }),
  },
  {
    name: 'rewind-ahead-of-log',
    of: 'PG13',
    what: 'a rewind does not wait for the WAL of the pages that it has copied',
    supervised: ({ steps }) =>
      plant(
        steps,
        'rewind',
        (rewind) =>
          (...order) =>
            rewind(...order).then(() => 0),
      ),
  },
  {
    name: 'old-version-fed',
    of: 'PG15',
    what: 'a standby of the old version runs on after an upgrade',
    supervised: (life) => changeStandbys(life, (standby) => plant(standby, 'abandon', () => () => {})),
  },
  {
    name: 'promotions-without-rest',
    of: 'PG19',
    what: 'a member whose promotion has failed takes over again at once',
    supervised: (life) => plant(inside(life).failedTerms, 'add', () => () => {}),
  },
  {
    name: 'closed-standby-waits',
    of: 'PG20',
    what: 'only a standby that takes connections may take over',
    supervised: (life) =>
      plant(
        inside(life),
        'claim',
        (claim) => async (role) => (life.supervisor.role === 'starting' ? undefined : claim(role)),
      ),
  },
];
