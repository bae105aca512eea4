/** Relays with the round trip between two zones. Timers count whole milliseconds, so this thread sleeps instead. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { Relay } from '@synod/network/test/relay.ts';

const ROUND_TRIP_MS = 1;
/** Bytes that arrive during a sleep are noticed only after it. */
const SLEEP_MS_MAX = 0.25;
const ECHOES = 301;

const sleeper = new Int32Array(new SharedArrayBuffer(4));
const travelling: { readonly dueMs: number; readonly to: Socket; readonly bytes: Buffer }[] = [];
let delayMs = ROUND_TRIP_MS / 2;

class DistantRelay extends Relay {
  protected override accept(caller: Socket): undefined {
    const { near, far } = super.accept(caller)!;
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const)
      from
        .unpipe()
        .resume()
        .on('data', (bytes: Buffer) => {
          if (travelling.push({ dueMs: performance.now() + delayMs, to, bytes }) === 1) setImmediate(deliver);
        });
  }
}

function deliver(): void {
  Atomics.wait(sleeper, 0, 0, Math.min(SLEEP_MS_MAX, travelling[0]!.dueMs - performance.now()));
  while (travelling.length > 0 && travelling[0]!.dueMs <= performance.now()) {
    const { to, bytes } = travelling.shift()!;
    to.write(bytes);
  }
  if (travelling.length > 0) setImmediate(deliver);
}

export function distantRelay(from: number, to: number): Promise<Relay> {
  return new DistantRelay().leadTo(`127.0.0.1:${to}`).listen(from);
}

/** Takes the relays' own time off their delay. Resolves to the round trip after that. */
export async function calibrateZones(): Promise<number> {
  const echo = createServer({ noDelay: true }, (socket) => socket.pipe(socket));
  await once(echo.listen(0, '127.0.0.1'), 'listening');
  const relay = await distantRelay(0, (echo.address() as AddressInfo).port);
  const socket = connect({ host: '127.0.0.1', port: Number(new URL(relay.url).port), noDelay: true });
  const medianMs = async (): Promise<number> => {
    const times: number[] = [];
    while (times.length < ECHOES) {
      const startMs = performance.now();
      socket.write('.');
      await once(socket, 'data');
      times.push(performance.now() - startMs);
    }
    return times.sort((a, b) => a - b)[ECHOES >> 1]!;
  };
  for (let step = 0; step < 4; step++) delayMs += (ROUND_TRIP_MS - (await medianMs())) / 2;
  return medianMs().finally(() => {
    relay.close();
    echo.close();
  });
}
