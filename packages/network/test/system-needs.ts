/** Options that skip a test, with the reason, on a system that lacks what the test needs. */
import { once } from 'node:events';
import { createServer } from 'node:net';

export function needsLinux(what: string): { readonly skip: string | false } {
  return { skip: process.platform !== 'linux' && `needs Linux, for ${what}` };
}

const probe = createServer().listen(0, '127.1.2.3');
/** Linux has all of 127.0.0.0/8. macOS has only 127.0.0.1. */
export const hasManyLoopbacks = await once(probe, 'listening').then(
  () => true,
  () => false,
);
probe.close();

export const NEEDS_LOOPBACKS = { skip: !hasManyLoopbacks && 'needs loopback addresses other than 127.0.0.1' };
