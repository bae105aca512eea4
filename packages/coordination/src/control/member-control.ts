/** What one start of a member does to operate the cluster. The server and the simulator both assemble it here. */
import { Departures, type ObstacleWords } from './departures.ts';
import { Reporter } from './member-report.ts';
import { Placer } from './placer.ts';
import type { ControlPorts } from './ports.ts';

export interface MemberControl {
  readonly ports: ControlPorts;
  /** Pass it to group 0 as `otherGroups`. */
  readonly departures: Departures;
  /** Needs the member's ticks. */
  readonly placer: Placer;
}

/** Answers the other members' questions from now on. */
export function openControl(ports: ControlPorts, words: () => Promise<ObstacleWords>): MemberControl {
  new Reporter(ports);
  return { ports, departures: new Departures(ports, words), placer: new Placer(ports) };
}
