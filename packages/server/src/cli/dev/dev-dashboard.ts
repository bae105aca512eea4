/** The dashboards of `synod dev`. Clients need none, so a taken port does not keep the cluster from starting. */
import { once } from 'node:events';
import { createServer } from 'node:net';
import { portOf } from '@synod/network/sockets/socket-url.ts';
import type { DevMemberSpec } from './dev-options.ts';

/** Added to the member's port for clients. */
const PORT_OFFSET = 5;

export async function withDashboard(
  spec: DevMemberSpec,
  warn: (text: string) => void,
): Promise<DevMemberSpec> {
  const port = portOf(spec.clientUrl) + PORT_OFFSET;
  if (await isFree(port)) return { ...spec, dashboardUrl: `http://127.0.0.1:${port}` };
  warn(`synod dev: ${spec.name} has no dashboard, because port ${port} is not free`);
  return spec;
}

async function isFree(port: number): Promise<boolean> {
  const server = createServer((socket) => socket.destroy());
  try {
    await once(server.listen(port, '127.0.0.1'), 'listening');
  } catch {
    return false;
  }
  await once(server.close(), 'close');
  return true;
}
