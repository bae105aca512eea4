/** Faults of the proxy between members. Each takes effect if it touches a frame or a connection. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Flow, Tamper } from '../cluster/frame-proxy.ts';
import { Wire } from '../cluster/wire.ts';
import type { Fault, Scene } from './fault.ts';
import { chooseLinks, type Link } from './links.ts';

/** Members need some seconds to adapt to a link, so these faults last longer than the others. */
const WIRE_DURATION_FACTOR = 3;

export const FRAME_FAULTS: readonly Fault[] = [
  tampering('partition', [100], ({ random, durationMs }) => {
    const healMs = performance.now() + durationMs;
    // TCP delivers the frames after a short partition, and loses them in a long one.
    return random.chance(0.5) ? () => {} : (frame, flow) => flow.send(frame, healMs - performance.now());
  }),
  tampering('delay', [100], ({ random }) => {
    const delayMs = random.skewed(20, 1_500);
    return (frame, flow) => flow.send(frame, delayMs);
  }),
  tampering(
    'jitter',
    [5, 50],
    ({ random }) =>
      (frame, flow) =>
        flow.send(frame, random.skewed(0, 400)),
  ),
  tampering('loss', [5, 20, 60], () => () => {}),
  tampering('duplication', [10, 100], () => (frame, flow) => flow.send(Buffer.concat([frame, frame]))),
  tampering('reordering', [10, 50], ({ random }) => (frame, flow) => {
    setTimeout(() => flow.send(frame), random.skewed(1, 2_000));
  }),
  tampering('replay', [10, 50], ({ random }) => (frame, flow) => {
    flow.send(frame);
    flow.send(flow.remembered.length > 0 ? random.pick(flow.remembered) : frame);
  }),
  tampering('garble', [1, 10], ({ random }) => (frame, flow) => {
    const garbled = Buffer.from(frame);
    garbled[random.below(frame.length)]! ^= 1 << random.below(8);
    flow.send(garbled);
  }),
  tampering('reset', [1, 10], () => (_, flow) => flow.reset()),
  wiring('thin-link', ({ random }) => ({
    bytesPerMs: random.pick([16, 64, 250, 1_250]),
    delayMs: random.pick([0, 20]),
  })),
  wiring('long-link', ({ random }) => ({ delayMs: random.pick([40, 150, 300, 1_000]) })),
  {
    name: 'half-open',
    async run(scene) {
      const links = chooseLinks(scene, 'all connections');
      let closed = 0;
      for (const flow of scene.random.shuffled([...scene.cluster.proxy.flows])) {
        if (!isOn(links, flow) || flow.ends.sink.destroyed) continue;
        flow.leaveHalfOpen();
        closed++;
      }
      await sleep(scene.durationMs);
      return closed > 0;
    },
  },
];

/** A fault that hits one of these percentages of the frames on some links. */
function tampering(name: string, percentages: readonly number[], prepare: (scene: Scene) => Tamper): Fault {
  return {
    name,
    async run(scene) {
      const { cluster, random } = scene;
      const percent = random.pick(percentages);
      const links = chooseLinks(scene, `${percent}% of frames`);
      const tamper = prepare(scene);
      let touched = 0;
      cluster.proxy.tamper = (frame, flow) => {
        if (!isOn(links, flow) || !random.chance(percent / 100)) return flow.send(frame);
        touched++;
        tamper(frame, flow);
      };
      await sleep(scene.durationMs);
      cluster.proxy.tamper = undefined;
      return touched > 0;
    },
  };
}

/** A fault that gives some links these wires. Half of the time their connections break too, so that the handshakes meet the wires. */
function wiring(name: string, draw: (scene: Scene) => ConstructorParameters<typeof Wire>[0]): Fault {
  return {
    name,
    async run(scene) {
      const { proxy } = scene.cluster;
      const quality = draw(scene);
      const isBroken = scene.random.chance(0.5);
      const durationMs = WIRE_DURATION_FACTOR * scene.durationMs;
      const links = chooseLinks({ ...scene, durationMs }, JSON.stringify({ ...quality, isBroken }));
      const wires = links.map(() => new Wire(quality));
      proxy.wireOf = (flow) => wires.find((_, at) => isOn([links[at]!], flow));
      if (isBroken) for (const flow of proxy.flows) if (isOn(links, flow)) flow.reset();
      await sleep(durationMs);
      proxy.wireOf = undefined;
      return wires.some(({ carriedBytes }) => carriedBytes > 0);
    },
  };
}

function isOn(links: readonly Link[], { ends }: Flow): boolean {
  return links.some(([from, to]) => from.id === ends.from && to.id === ends.to);
}
