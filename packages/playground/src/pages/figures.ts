/** The measured figures of the page "Raft or Paxos?". The build takes them from the documents. */

export interface FigureRow {
  readonly label: string;
  readonly raft: number;
  readonly paxos: number;
}

export type MeasuredFigures = Readonly<
  Record<'rates' | 'latency' | 'failover' | 'partitions' | 'idle' | 'membership', readonly FigureRow[]>
>;
