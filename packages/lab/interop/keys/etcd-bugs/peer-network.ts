/** Relays all connections between members, and can cut one member off while its clients still reach it. Linux only. */
import { once } from 'node:events';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { connect, createServer, type Server, type Socket } from 'node:net';
import type { MemberProcess } from '../../../harness/member-process.ts';

/** Members listen here, so their ports cannot collide with those of the relays. */
export const BEHIND_RELAY = '127.0.0.2';

interface Link {
  readonly caller: Socket;
  readonly onward: Socket;
  readonly callee: MemberProcess;
}

export class PeerNetwork {
  private readonly servers: Server[] = [];
  private readonly links = new Set<Link>();
  private isolated: MemberProcess | undefined;

  /** Listens at the address that the member advertises. The member itself listens on `port`. */
  async relay(callee: MemberProcess, port: number): Promise<void> {
    const server = createServer({ noDelay: true }, (caller) => {
      if (this.isCut({ caller, callee })) return void caller.destroy();
      const onward = connect({ host: BEHIND_RELAY, port, noDelay: true });
      const link = { caller, onward, callee };
      this.links.add(link);
      caller.pipe(onward).pipe(caller);
      for (const socket of [caller, onward])
        socket
          .on('error', () => {})
          .on('close', () => {
            this.links.delete(link);
            caller.destroy();
            onward.destroy();
          });
    });
    this.servers.push(server);
    await once(server.listen(callee.options.peerPort, '127.0.0.1'), 'listening');
  }

  isolate(member: MemberProcess): void {
    this.isolated = member;
    for (const link of this.links) if (this.isCut(link)) link.caller.destroy();
  }

  /** As `isolate`, but open connections deliver everything when the network heals. */
  delay(member: MemberProcess): void {
    this.isolated = member;
    for (const link of this.links)
      if (this.isCut(link)) for (const socket of [link.caller, link.onward]) socket.cork();
  }

  heal(): void {
    for (const link of this.links) for (const socket of [link.caller, link.onward]) socket.uncork();
    this.isolated = undefined;
  }

  close(): void {
    for (const server of this.servers) server.close();
  }

  private isCut({ caller, callee }: Omit<Link, 'onward'>): boolean {
    return this.isolated !== undefined && (callee === this.isolated || comesFrom(caller, this.isolated));
  }
}

/** All members call from the same address, so only the kernel knows whose socket is at the other end. */
function comesFrom({ remotePort = 0, localPort = 0 }: Socket, { processId }: MemberProcess): boolean {
  const hex = (port: number): string => port.toString(16).padStart(4, '0');
  const row = new RegExp(`:${hex(remotePort)} \\w+:${hex(localPort)}(?: +\\S+){6} +(\\d+)`, 'i');
  const find = () => row.exec(readFileSync('/proc/net/tcp', 'latin1'))?.[1];
  // The table may skip a row while it changes.
  const inode = find() ?? find() ?? find();
  const directory = `/proc/${processId}/fd`;
  return readdirSync(directory).some(
    (name) => statSync(`${directory}/${name}`, { throwIfNoEntry: false })?.ino === Number(inode),
  );
}
