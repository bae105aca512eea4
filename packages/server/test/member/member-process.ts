/** Runs a member in its own process, for tests that kill or freeze it. It gets the configuration, and reports its log and ports. */

import { deserialize } from 'node:v8';
import type { LogFacts } from '@synod/runtime/log/log.ts';
import { CAPABILITIES } from '../../src/capabilities/list.ts';
import type { RunningMember } from '../../src/member/running-member.ts';
import { startMember } from '../../src/member/start-member.ts';

/** The messages to the parent process. */
export type ProcessWord =
  | { readonly kind: 'log'; readonly message: string }
  | { readonly kind: 'started'; readonly clientPort: number; readonly peerPort: number }
  | { readonly kind: 'ready'; readonly ports: RunningMember['protocolPorts'] };

const say = (word: ProcessWord): void => void process.send?.(word);
const line = (message: string, _facts?: LogFacts): void => say({ kind: 'log', message });

// JSON would lose the maps and infinite limits of a configuration.
const [config, tuning] = deserialize(Buffer.from(process.argv[2]!, 'base64'));
const log = { debug: () => {}, info: line, warn: line, error: line };
const member = await startMember(CAPABILITIES, config, log, tuning);
say({ kind: 'started', clientPort: member.clientPorts[0]!, peerPort: member.peerPorts[0]! });
member.ready.then(() => say({ kind: 'ready', ports: member.protocolPorts }));
process.on('disconnect', () => process.exit());
