/** The connections of one disturbance, in their own thread. Reports when all are open, and again at every message. */
import { connect, type Socket } from 'node:net';
import { getPriority, setPriority } from 'node:os';
import { parentPort, workerData } from 'node:worker_threads';
import { LARGE_VALUE_BYTES, SLOW_INTERVAL_MS } from '../limits.ts';
import { DISTURBANCES } from './disturbances.ts';

const STEPS_A_WRITE = 500;
const CONNECTING_MAX = 200;
/** How much nicer this thread is. A real client has its own machine, and takes no processor from the member. */
const NICENESS = 15;

export interface FloodOrder {
  readonly name: string;
  readonly port: number;
}

export interface FloodReport {
  /** Sent so far, including those that wait in the system's buffers. */
  steps: number;
  /** Connections that the member has closed. */
  closed: number;
}

const { name, port } = workerData as FloodOrder;
const { habit, connections, greeting, step } = DISTURBANCES.get(name)!;
const report: FloodReport = { steps: 0, closed: 0 };

async function open(): Promise<Socket> {
  const socket = connect({ host: '127.0.0.1', port, noDelay: true });
  socket.on('error', () => {});
  socket.on('close', () => report.closed++);
  socket.write(greeting);
  await new Promise((resolve) => socket.once('data', resolve).once('close', resolve));
  return socket;
}

/** Sends as fast as the member reads. */
function flood(socket: Socket, first = 0): void {
  const steps = Array.from({ length: STEPS_A_WRITE }, (_, at) => step(first + at));
  socket.write(Buffer.concat(steps.flat()), () => {
    report.steps += STEPS_A_WRITE;
    if (!socket.destroyed) setImmediate(flood, socket, first + STEPS_A_WRITE);
  });
}

function misbehave(socket: Socket, place: number): void {
  const slowly = (job: () => void): void => {
    setTimeout(
      () => {
        job();
        setInterval(job, SLOW_INTERVAL_MS);
      },
      (SLOW_INTERVAL_MS * place) / connections,
    );
  };
  if (habit === 'flood' || habit === 'slowReader') flood(socket);
  if (habit === 'slowReader') {
    socket.pause();
    slowly(() => socket.read(LARGE_VALUE_BYTES));
  } else if (habit === 'slowWriter') {
    const request = Buffer.concat(step(0));
    let sent = 0;
    slowly(() => socket.write(request.subarray(sent, ++sent)));
  }
}

const sockets: Socket[] = [];
while (sockets.length < connections) {
  const length = Math.min(CONNECTING_MAX, connections - sockets.length);
  sockets.push(...(await Promise.all(Array.from({ length }, open))));
}
// On Linux, a priority belongs to one thread.
setPriority(Math.min(19, getPriority() + NICENESS));
sockets.forEach(misbehave);
parentPort!.on('message', () => parentPort!.postMessage(report));
parentPort!.postMessage(report);
