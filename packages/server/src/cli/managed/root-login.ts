/**
 * Keeps `synod secrets rotate` signed in while it replaces root's secret (MC14). The new secret is in FILE.pending before the cluster
 * hears of it, and stays there until FILE or the member's `admin.env` has it.
 */
import { randomBytes } from 'node:crypto';
import { readFileSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { CallFailure } from '@synod/client/call-failure.ts';
import { EtcdClient } from '@synod/client/etcd-client.ts';
import { ROOT } from '@synod/coordination/auth/auth-commands.ts';
import { writeWhole } from '@synod/network/files/durable-files.ts';
import { SECRET_CALLS } from '../../member/managed/declared-calls.ts';
import { homeFiles } from '../../member/managed/member-home.ts';
import { callService, type OwnContext } from '../../terminal/commands/own-commands.ts';
import { checkNewFile } from './access-commands.ts';

const SECRET_BYTES = 20;

export class RootLogin {
  /** With the client that last worked. */
  context: OwnContext;
  private readonly given: OwnContext;
  private readonly file: string;
  private readonly pendingFile: string;
  /** By secret. A run that was killed cannot know whether its secret has taken effect, so all are kept. */
  private readonly clients = new Map<string, EtcdClient>();

  constructor(context: OwnContext, file: string) {
    this.context = context;
    this.given = context;
    this.file = file;
    this.pendingFile = `${file}.pending`;
    for (const secret of textOf(this.pendingFile).match(/\w+/g) ?? []) this.add(secret);
  }

  /** Whether it is signed in with a secret that this command has drawn. */
  get isNew(): boolean {
    return this.context !== this.given;
  }

  get hasPendingSecret(): boolean {
    return this.clients.size > 0;
  }

  drawSecret(): string {
    const password = this.given.client.options.user?.password;
    // The file may be the only way into another cluster.
    if (!(password && hasSecret(this.file, password))) checkNewFile(this.file);
    const secret = randomBytes(SECRET_BYTES).toString('hex');
    this.add(secret);
    writeWhole(this.pendingFile, `${[...this.clients.keys()].join('\n')}\n`);
    return secret;
  }

  /** Calls `use` with each new secret, and then with the given credentials, until the cluster accepts one. */
  async signIn<Result>(use: (context: OwnContext) => Promise<Result>): Promise<Result> {
    for (const client of [...this.clients.values()].reverse()) {
      const context = { ...this.given, client };
      try {
        const result = await use(context);
        this.context = context;
        return result;
      } catch (error) {
        if (!(error instanceof CallFailure)) throw error;
      }
    }
    return await use(this.given);
  }

  /** Resolves to the file that has the new credentials. On a member, that is `admin.env` unless another file is wanted. */
  async save(wantsFile: boolean): Promise<string> {
    const secret = this.context.client.options.user!.password;
    const { admin } = homeFiles(dirname(this.given.globals.cacert));
    const path = !wantsFile && hasSecret(admin, secret) ? admin : this.file;
    if (path !== admin)
      writeWhole(
        path,
        (await callService(this.context, SECRET_CALLS, 'rootCredentials', { path, secret })).text,
      );
    return path;
  }

  forgetPending(): void {
    rmSync(this.pendingFile, { force: true });
  }

  close(): void {
    for (const client of this.clients.values()) client.close();
  }

  private add(password: string): void {
    const { options } = this.given.client;
    const tls = { ...options.tls, certificate: undefined, key: undefined };
    this.clients.set(
      password,
      new EtcdClient({ ...options, tls, token: undefined, user: { name: ROOT, password } }),
    );
  }
}

function hasSecret(file: string, secret: string): boolean {
  return textOf(file).includes(`SYNOD_PASSWORD=${secret}\n`);
}

function textOf(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}
