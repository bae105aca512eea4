/** Where the repository, Synod's entry points and the installed programs are. */
import { join } from 'node:path';

export const ROOT = join(import.meta.dirname, '../../..');
/** Holds all that the laboratory downloads or builds. */
export const CACHE = join(ROOT, 'node_modules/.cache/interop');
/** Holds the programs that are built with Go. The suites have it in their PATH. */
export const GO_PROGRAMS = join(CACHE, 'etcd');
/** Holds the real `consul`, `consul-template` and `vault`. */
export const HASHICORP_PROGRAMS = join(CACHE, 'hashicorp/bin');

/** The command `synod`. */
export const SYNOD_JS = join(ROOT, 'packages/server/src/synod.js');
/** What `synod.js` runs. Earlier releases have only this one. */
export const SYNOD_MAIN = join(ROOT, 'packages/server/src/main.ts');
export const SYNOD: readonly string[] = [process.execPath, SYNOD_MAIN];

/** The PYTHONPATH with the clients of this capability. */
export const pythonPackages = (capability: string): string => join(CACHE, 'pip', capability);
