/** Reads a setting from this process's own copy, also while the cluster is down. Start `synod dev`, and then: node observer.ts */
import { setTimeout as delay } from 'node:timers/promises';
import { openObserver } from 'synod/embedded';

const observer = await openObserver({ members: process.argv[2] ?? 'http://127.0.0.1:2380' });
const stopping = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => stopping.abort());
while (!stopping.signal.aborted) {
  const greeting = await observer.synod.get('greeting', { stale: true });
  console.log(greeting?.value ?? 'none yet: synod put greeting hello');
  await delay(1_000);
}
await observer.close();
