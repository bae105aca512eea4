/**
 * The logins and files of `synod secrets rotate` (MC14). Root's new secret is in FILE.pending before the cluster hears of it, and stays
 * there until FILE or the member's `admin.env` has it.
 */
import { randomBytes } from 'node:crypto';
import { appendFileSync, readFileSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { CallFailure } from '@synod/client/call-failure.ts';
import { EtcdClient } from '@synod/client/etcd-client.ts';
import { ROOT } from '@synod/coordination/auth/auth-commands.ts';
import type { CallTrouble, RotatePorts } from '@synod/coordination/control/rotation/rotation-command.ts';
import { syncNames, writeWhole } from '@synod/network/files/durable-files.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { SECRET_CALLS } from '../../member/managed/declared-calls.ts';
import { homeFiles } from '../../member/managed/member-home.ts';
import { ACCESS_KEY_CALLS } from '../../services/access-keys/declared-calls.ts';
import { loginKeyId } from '../../services/access-keys/secret-seal.ts';
import { callService, type OwnContext } from '../../terminal/commands/own-commands.ts';
import { checkNewFile } from './access-commands.ts';

const SECRET_BYTES = 20;

export class RootLogin {
  readonly pending: RotatePorts['pending'];
  private readonly given: OwnContext;
  private readonly file: string;
  /** By secret. */
  private readonly clients = new Map<string, EtcdClient>();

  constructor(context: OwnContext, file: string) {
    this.given = context;
    this.file = file;
    this.pending = pendingIn(`${file}.pending`);
  }

  /** Undefined stands for the given credentials. */
  contextOf(password: string | undefined): OwnContext {
    if (password === undefined) return this.given;
    const { options } = this.given.client;
    const tls = { ...options.tls, certificate: undefined, key: undefined };
    const client =
      this.clients.get(password) ??
      new EtcdClient({ ...options, tls, token: undefined, user: { name: ROOT, password } });
    this.clients.set(password, client);
    return { ...this.given, client };
  }

  drawSecret(): string {
    const known = [this.given.client.options.user?.password ?? [], this.pending.read()].flat();
    // The file may be the only way into another cluster.
    if (!known.some((secret) => secret && hasSecret(this.file, secret))) checkNewFile(this.file);
    return randomBytes(SECRET_BYTES).toString('hex');
  }

  /** Resolves to the file that has the new credentials. On a member, that is `admin.env` unless another file is wanted. */
  async save(secret: string, wantsFile: boolean): Promise<string> {
    const { admin } = homeFiles(dirname(this.given.globals.cacert));
    const path = this.file;
    const { text } = await callService(this.contextOf(secret), SECRET_CALLS, 'rootCredentials', {
      path,
      secret,
    });
    if (!wantsFile && hasSecret(admin, secret)) return admin;
    writeWhole(path, text);
    return path;
  }

  /** See `RotatePorts`. */
  async oldLoginWorks(newSecret: string): Promise<boolean> {
    const { user, tls } = this.given.client.options;
    try {
      await callService(this.given, SECRET_CALLS, 'stage', {});
    } catch (error) {
      // A port refuses an old certificate in the handshake.
      const isShutOut = tls?.certificate !== undefined && (error as CallFailure).kind === 'unreachable';
      if (isShutOut || troubleOf(error) === 'refused') return false;
      throw error;
    }
    if (user === undefined) return true;
    const { keys } = await callService(this.contextOf(newSecret), ACCESS_KEY_CALLS, 'list', {});
    return keys.some(({ id }) => id === loginKeyId(user.password));
  }

  close(): void {
    for (const client of this.clients.values()) client.close();
  }
}

export function troubleOf(error: unknown): CallTrouble | undefined {
  if (!(error instanceof CallFailure)) return undefined;
  const { code } = error.status;
  const isWrongPassword = error.kind === 'unauthenticated' && code === STATUS.invalidArgument;
  if (isWrongPassword || code === STATUS.permissionDenied || code === STATUS.unauthenticated)
    return 'refused';
  return error.isUnsent || code === STATUS.failedPrecondition || code === STATUS.aborted
    ? 'declined'
    : 'unknown';
}

/** Two runs may share the file, so each adds and removes only its own lines. */
function pendingIn(path: string): RotatePorts['pending'] {
  const read = (): string[] => textOf(path).match(/\w+/g) ?? [];
  return {
    read,
    add(secret) {
      // The line before may be torn.
      appendFileSync(path, `\n${secret}\n`, { mode: 0o600, flush: true });
      syncNames(dirname(path));
    },
    remove(secrets) {
      const left = read().filter((secret) => !secrets.includes(secret));
      if (left.length > 0) writeWhole(path, `${left.join('\n')}\n`);
      else rmSync(path, { force: true });
    },
  };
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
