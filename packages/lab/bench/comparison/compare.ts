/** Runs Synod on both protocols beside the program that it replaces, and loads them in turns. */
import type { Target } from '../../harness/target.ts';
import { type FigureKind, Figures, type Side } from './figures.ts';

export type RecordFigure = (kind: FigureKind, value: number) => void;
export type MeasuringStep<Server> = (server: Server, record: RecordFigure) => Promise<unknown>;
export type BenchScenario = (comparison: Comparison) => Promise<void>;

interface Destroyable {
  destroy(): Promise<void>;
}

export interface Rivals<Server> {
  readonly peerName: string;
  peer(): Promise<Server>;
  synod(target: Target): Promise<Server>;
}

/** Ways to run a step on the servers of all sides. */
export interface ComparedServers<Server> {
  /** On one after the other. */
  once(step: MeasuringStep<Server>): Promise<void>;
  /** The same, for each round. */
  inRounds(step: MeasuringStep<Server>): Promise<void>;
  /** On all at the same time. */
  together(step: MeasuringStep<Server>): Promise<void>;
}

export interface ComparisonOptions {
  readonly rounds: number;
  readonly raft: Target;
  readonly paxos: Target;
  /** Another build of Synod, which takes the place of every peer. */
  readonly against?: Target | undefined;
  /** Another build of Synod, which is a fourth side. */
  readonly before?: Target | undefined;
}

export class Comparison {
  readonly figures = new Figures();
  readonly options: ComparisonOptions;
  private readonly running: Destroyable[] = [];

  constructor(options: ComparisonOptions) {
    this.options = options;
  }

  /** The servers run until `end`. */
  async start<Server extends Destroyable>(rivals: Rivals<Server>): Promise<ComparedServers<Server>> {
    const { raft, paxos, against, before, rounds } = this.options;
    const peerName = against === undefined ? rivals.peerName : 'the other build';
    const sides: [Server, RecordFigure][] = [];
    for (const [side, target] of Object.entries({ peer: against, raft, paxos, ...(before && { before }) })) {
      const server = await (target === undefined ? rivals.peer() : rivals.synod(target));
      this.running.push(server);
      sides.push([server, (kind, value) => this.figures.add(side as Side, { ...kind, peerName }, value)]);
    }
    const alternate = async (step: MeasuringStep<Server>, times: number): Promise<void> => {
      for (let round = 0; round < times; round++) for (const side of sides) await step(...side);
    };
    return {
      once: (step) => alternate(step, 1),
      inRounds: (step) => alternate(step, rounds),
      together: async (step) => void (await Promise.all(sides.map((side) => step(...side)))),
    };
  }

  async end(): Promise<void> {
    await Promise.all(this.running.splice(0).map((server) => server.destroy()));
  }
}
