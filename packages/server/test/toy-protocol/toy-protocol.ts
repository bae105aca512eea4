/**
 * A complete wire protocol in one file, as an example to start from. Serves keys on its own TCP port, with the lines `GET key` and
 * `PUT key value`, and also as HTTP pages and DNS names.
 */
import { randomBytes } from 'node:crypto';
import { createServer, type Server, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { key, putCommand } from '@synod/coordination';
import { CallerService } from '@synod/coordination/recipes/caller-service.ts';
import { keyQuery } from '@synod/coordination/recipes/ownership.ts';
import { DnsListener } from '@synod/network/dns/dns-listener.ts';
import { DNS_TYPES } from '@synod/network/dns/dns-message.ts';
import { sendText } from '@synod/network/http1/text-answers.ts';
import { listeningPort, openPort } from '@synod/network/sockets/open-port.ts';
import type { Protocol, ProtocolHost, ProtocolPlugin } from '../../src/host/protocol.ts';

export const toy: ProtocolPlugin<object> = { create: (host) => new Toy(host) };

const HOST = '127.0.0.1';
const ZONE = '.toy.test';

class Toy implements Protocol {
  readonly urls = [`tcp://${HOST}:0`, `dns://${HOST}:0`];
  private readonly host: ProtocolHost;
  /** Calls without a user. With authentication enabled, a real protocol must identify its callers. */
  private readonly service: CallerService;
  private readonly lines: Server;
  private readonly sockets = new Set<Socket>();
  private dns: DnsListener | undefined;
  private lineCount = 0;
  /** Lines that arrived before the member had caught up. */
  private waiting: (() => void)[] | undefined = [];

  constructor(host: ProtocolHost) {
    this.host = host;
    this.service = new CallerService(host.service, () => undefined, {
      defer: queueMicrotask,
      randomBytes: () => randomBytes(8),
    });
    this.lines = createServer((socket) => this.accept(socket));
    host.metrics.counter('toy_lines_total', 'Lines received.', () => this.lineCount);
    host.routes.add({
      method: 'GET',
      path: '/toy/',
      handler: (_, response, { path }) =>
        this.read(path.slice('/toy/'.length), (value) => sendText(response, 200, `${value}\n`)),
    });
  }

  get ports() {
    return { toyLines: [listeningPort(this.lines)], toyDns: [this.dns?.port ?? 0] };
  }

  async listen(): Promise<void> {
    await openPort(this.lines, { host: HOST, port: 0 });
    this.dns = await DnsListener.open({
      address: { host: HOST, port: 0 },
      connections: this.host.connections,
      handler: ({ name, type }, answer) => {
        if (!name.endsWith(ZONE) || type !== DNS_TYPES.TXT) answer({ failure: 'noSuchName' });
        else
          this.read(name.slice(0, -ZONE.length), (value) =>
            answer({ answers: [{ type: 'TXT', name, ttlSeconds: 0, texts: [value] }] }),
          );
      },
      onTrouble: (error) => this.host.log.warn('a DNS socket failed', { error: error.message }),
    });
    this.host.log.info('the toy protocol listens', this.ports);
  }

  serve(): void {
    const waiting = this.waiting ?? [];
    this.waiting = undefined;
    for (const job of waiting) job();
  }

  async shutDown(): Promise<void> {
    this.lines.close();
  }

  stop(): void {
    this.lines.close();
    for (const socket of this.sockets) socket.destroy();
    this.dns?.close();
  }

  private accept(socket: Socket): void {
    if (!this.host.connections.admit(socket)) return;
    this.sockets.add(socket);
    socket.on('close', () => this.sockets.delete(socket));
    socket.on('error', () => socket.destroy());
    createInterface(socket).on('line', (line) => {
      this.lineCount++;
      const handle = (): void => this.answer(line, (text) => void socket.write(`${text}\n`));
      if (this.waiting === undefined) handle();
      else this.waiting.push(handle);
    });
  }

  private answer(line: string, done: (text: string) => void): void {
    const [command, name = '', value = ''] = line.split(' ');
    if (command === 'GET') this.read(name, done);
    else if (command === 'PUT') this.write(name, value, done);
    else done('unknown command');
  }

  private read(name: string, done: (text: string) => void): void {
    this.service.read(keyQuery(key(name)), (result) =>
      done(result.kind === 'range' ? Buffer.from(result.records[0]?.value ?? []).toString() : 'failed'),
    );
  }

  private write(name: string, value: string, done: (text: string) => void): void {
    this.service.submit(putCommand(key(name), Buffer.from(value)), {
      complete: ({ kind }) => done(kind === 'put' ? 'ok' : 'failed'),
    });
  }
}
