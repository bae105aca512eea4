/** Members of `synod init` and `synod join` as processes. Each has a loopback address of its own, if the system has several. */

import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { connect } from 'node:tls';
import { parseEnv } from 'node:util';
import { freePortsFrom } from '@synod/network/test/free-ports.ts';
import { hasManyLoopbacks } from '@synod/network/test/system-needs.ts';
import { until } from '@synod/network/test/until.ts';
import { run } from '../cli/client/recorded-terminal.ts';
import { SynodProcess } from '../cli/synod-process.ts';

const PORT_OFFSETS = [...Array(11).keys()];

export class ManagedMachine {
  readonly name: string;
  address = loopbackAddress();
  readonly port: number;
  readonly root = mkdtempSync(join(tmpdir(), 'synod-managed-'));
  readonly directory = join(this.root, 'data');
  process!: SynodProcess;
  /** For the next start. Undefined: that of this release. */
  mainFile: string | undefined;
  private readonly test: TestContext;

  static async create(test: TestContext, name: string): Promise<ManagedMachine> {
    return new ManagedMachine(test, name, await freePortsFrom(PORT_OFFSETS));
  }

  private constructor(test: TestContext, name: string, port: number) {
    this.port = port;
    this.test = test;
    this.name = name;
    test.after(async () => {
      await this.kill();
      rmSync(this.root, { recursive: true, force: true });
    });
  }

  /** What `admin.env` has now. */
  get admin(): Record<string, string> {
    return variablesIn(join(this.directory, 'admin.env'));
  }

  spawn(command: string, ...words: string[]): SynodProcess {
    const place = [
      `--address=${this.address}`,
      `--base-port=${this.port}`,
      `--name=${this.name}`,
      `--data-dir=${this.directory}`,
    ];
    this.process = new SynodProcess(this.test, [command, ...place, ...words], {}, this.mainFile);
    return this.process;
  }

  async start(command: string, ...words: string[]): Promise<this> {
    this.spawn(command, ...words);
    await this.says(/synod service install/);
    return this;
  }

  /** A start that must fail. Resolves to what it said. */
  async refusedStart(command: string, ...words: string[]): Promise<string> {
    const process = this.spawn(command, ...words);
    await assert.rejects(process.line(/"msg":"started"/));
    assert.notEqual((await process.ended).code, 0);
    return process.said;
  }

  async says(words: RegExp): Promise<void> {
    await until(() => words.test(this.process.said) || this.process.child.exitCode !== null).catch(() => {});
    assert.match(this.process.said, words);
  }

  async kill(): Promise<void> {
    this.process?.child.kill('SIGKILL');
    await this.process?.ended;
  }

  attempt(line: string, environment = this.admin) {
    return run([...line.split(' '), '--command-timeout=30s'], { environment });
  }

  /** A command that must succeed. */
  async synod(line: string, environment = this.admin): Promise<string> {
    const { code, stdout, stderr } = await this.attempt(line, environment);
    assert.equal(code, 0, `${line}: ${stderr}${stdout}`);
    return stdout.trim();
  }

  async refusal(line: string, environment = this.admin): Promise<string> {
    const { code, stderr } = await this.attempt(line, environment);
    assert.notEqual(code, 0, line);
    return stderr;
  }

  /** Verifies the certificate of one of its ports, and returns it. */
  async certificate(ca: Buffer, offset = 0, servername = '') {
    const socket = connect({ host: this.address, port: this.port + offset, ca, servername });
    await once(socket, 'secureConnect');
    const certificate = socket.getPeerX509Certificate()!;
    socket.destroy();
    return certificate;
  }
}

export function loopbackAddress(): string {
  if (!hasManyLoopbacks) return '127.0.0.1';
  return `127.${randomInt(1, 255)}.${randomInt(255)}.${randomInt(1, 255)}`;
}

export function variablesIn(path: string): Record<string, string> {
  return parseEnv(readFileSync(path, 'utf8')) as Record<string, string>;
}
