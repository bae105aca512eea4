/** Relays all connections between members, and can cut one member off while its clients still reach it. Linux only. */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import type { Socket } from 'node:net';
import { Relay, type RelayedLink } from '@synod/network/test/relay.ts';
import type { MemberProcess } from '../../../harness/member-process.ts';

/** Members listen here, so their ports cannot collide with those of the relays. */
export const BEHIND_RELAY = '127.0.0.2';

export class PeerNetwork {
  private readonly relays: MemberRelay[] = [];

  /** Listens at the address that the member advertises. The member itself listens on `port`. */
  async relay(callee: MemberProcess, port: number): Promise<void> {
    const relay = new MemberRelay(callee).leadTo(`${BEHIND_RELAY}:${port}`);
    this.relays.push(await relay.listen(callee.options.peerPort));
  }

  isolate(member: MemberProcess): void {
    for (const { near } of this.cutOff(member)) near.destroy();
  }

  /** As `isolate`, but open connections deliver everything when the network heals. */
  delay(member: MemberProcess): void {
    for (const { near, far } of this.cutOff(member)) for (const socket of [near, far]) socket.cork();
  }

  /** Until `heal`, each new connection stalls after so many bytes. So a snapshot stays under way, while heartbeats pass. */
  stallAfter(bytes: number): void {
    for (const relay of this.relays) relay.bytesMax = bytes;
  }

  heal(): void {
    for (const relay of this.relays) {
      relay.isolated = undefined;
      relay.bytesMax = Number.POSITIVE_INFINITY;
      for (const { near, far } of relay.links) for (const socket of [near, far]) socket.uncork();
    }
  }

  close(): void {
    for (const relay of this.relays) relay.close();
  }

  /** Refuses the member's new connections, and returns its open ones. */
  private cutOff(member: MemberProcess): RelayedLink[] {
    for (const relay of this.relays) relay.isolated = member;
    return this.relays.flatMap((relay) => [...relay.links].filter(({ near }) => relay.isCut(near)));
  }
}

class MemberRelay extends Relay {
  isolated: MemberProcess | undefined;
  bytesMax = Number.POSITIVE_INFINITY;
  private readonly callee: MemberProcess;

  constructor(callee: MemberProcess) {
    super();
    this.callee = callee;
  }

  isCut(caller: Socket): boolean {
    return this.isolated !== undefined && (this.callee === this.isolated || comesFrom(caller, this.isolated));
  }

  protected override accept(near: Socket): RelayedLink | undefined {
    const link = this.isCut(near) ? void near.destroy() : super.accept(near);
    if (link !== undefined && Number.isFinite(this.bytesMax)) {
      this.limit(near, link.far);
      this.limit(link.far, near);
    }
    return link;
  }

  private limit(from: Socket, to: Socket): void {
    from.on('data', () => {
      if (from.bytesRead > this.bytesMax && to.writableCorked === 0) to.cork();
    });
  }

  /** An orderly end would deliver what `delay` holds back. */
  protected override passClose(other: Socket): void {
    other.destroy();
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
