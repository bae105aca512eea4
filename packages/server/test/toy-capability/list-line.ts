/** Stands for the toy's line in `capabilities/list.ts`. Load it before anything else of the server. */
import { CAPABILITIES } from '../../src/capabilities/list.ts';
import type { Capability } from '../../src/host/contract/capability.ts';
import { toy } from './capability.ts';

(CAPABILITIES as Capability[]).push(toy);
