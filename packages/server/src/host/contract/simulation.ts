/** What a member of `synod/testing` gives to a capability that runs in it. It has only group 0, and no ports. */
import type { Host, Protocol } from '../host.ts';

export type SimulatedHost = Pick<
  Host,
  'service' | 'follow' | 'time' | 'serving' | 'clusterVersion' | 'calls' | 'log'
>;

export type StartSimulated = (host: SimulatedHost) => Pick<Protocol, 'stop'>;
