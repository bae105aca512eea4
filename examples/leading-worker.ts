/** A worker of which one is active at a time: start it on several machines, and another takes over when one dies. */
import { hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, op } from 'synod';

const synod = await connect(process.env['SYNOD_ENDPOINTS'] ?? '');
const stopping = new AbortController();
process.once('SIGTERM', () => stopping.abort());

for await (const term of synod.lead('worker', { value: hostname(), signal: stopping.signal })) {
  console.log(`leading, term ${term.fence}`);
  const stop = AbortSignal.any([term.signal, stopping.signal]);
  for (let step = 1; !stop.aborted; step++) {
    // Written only while this process leads, even if it was paused for a minute just before.
    await synod
      .transaction({ if: [term.held], do: [op.put('worker/progress', String(step))] })
      // A write can fail while the cluster changes its leader. The next step writes again.
      .catch((error: Error) => console.warn(`step ${step}: ${error.message}`));
    await sleep(1_000, undefined, { signal: stop }).catch(() => undefined);
  }
}
await synod.close();
