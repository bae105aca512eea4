/** Queues and topics in a member of `synod/testing`: the production code, with all of them in group 0. */
import assert from 'node:assert';
import { Tasks } from '@synod/coordination/waiting/tasks.ts';
import { MetricFamilies } from '@synod/runtime/metrics/families.ts';
import { NODE_RUNTIME } from '@synod/runtime/time/runtime.ts';
import type { StartSimulated } from '../../host/contract/simulation.ts';
import type { SqsSettings } from './model/settings.ts';
import { QueueServer } from './queue-server.ts';

const SETTINGS: SqsSettings = {
  listenUrls: [],
  region: 'us-east-1',
  account: '000000000000',
  groups: 0,
  allowsUnsigned: false,
  hasCooldowns: false,
  publishesNames: false,
};

export const startSimulated: StartSimulated = (host) => {
  const alone = (): never => assert.fail('a simulated member has only group 0');
  const server = new QueueServer(
    {
      ...host,
      groups: { list: () => [], faultOf: () => undefined, keepPlaced: alone, hostsOf: alone },
      streams: { open: alone, isSilent: alone },
      reaches: alone,
      config: { accessKeyPassphrases: [] },
      metrics: new MetricFamilies(),
      tasks: new Tasks(NODE_RUNTIME, host.log),
    },
    SETTINGS,
    { isHeld: false, counted: (work) => work() },
  );
  host.calls.forward('queues', (call) => server.answer(call));
  return { stop: () => server.stop() };
};
