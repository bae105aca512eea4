/** The process of the chart's drill: `run.ts chart|shell PROTOCOL DIRECTORY`. Its exit ends the control plane and the pods. */
import { inspect } from 'node:util';
import { ControlPlane } from './control-plane.ts';
import { imageIn } from './image.ts';
import { Kubelet } from './kubelet.ts';
import { PodNetwork } from './pod-network.ts';
import { usage } from './shell.ts';
import { drillChart } from './steps.ts';

const [name, protocol, directory] = process.argv.slice(2) as [string, string, string];
const isShell = name === 'shell';
const say = (line: string): void =>
  console.log(`${(isShell ? '' : protocol).padEnd(5)} ${process.uptime().toFixed(0).padStart(4)} s  ${line}`);
const fail = (error: unknown): never => {
  say(`FAILED: ${inspect(error)}`);
  process.exit(1);
};

try {
  const plane = await ControlPlane.start(directory);
  const network = new PodNetwork();
  const onFault = isShell ? (error: unknown) => say(String(error)) : fail;
  const kubelet = new Kubelet({
    plane,
    network,
    imageOf: (reference) => imageIn(directory, reference),
    directory,
    say,
    onFault,
  });
  kubelet.run().catch(fail);
  if (isShell) console.log(usage(directory));
  else {
    await drillChart({ plane, network, kubelet, protocol, directory, say });
    process.exit(0);
  }
} catch (error) {
  fail(error);
}
