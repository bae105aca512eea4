/** `node --import=record-connections.ts?FILE` appends to the file each address to which the process opens a TCP connection. */
import { appendFileSync } from 'node:fs';
import { Socket } from 'node:net';

const file = decodeURIComponent(new URL(import.meta.url).search.slice(1));
const { connect } = Socket.prototype;

// Node's diagnostics channel for sockets misses those of TLS.
Socket.prototype.connect = function (this: Socket, ...args: Parameters<typeof connect>) {
  this.on('connectionAttempt', (host, port) => port && appendFileSync(file, `${host}:${port}\n`));
  return connect.apply(this, args);
} as typeof connect;
