/** How the commands for other protocols than etcd's connect: plain, or over TLS with the files of their options. */
import type { Duplex } from 'node:stream';
import { clientCertificateText, dial, type TlsOptions } from '@synod/client/dial.ts';
import { readCertificateFiles } from '../../../terminal/commands/certificate-files.ts';
import { CommandFailure } from '../../../terminal/commands/command-failure.ts';
import { EXIT_FAILED, EXIT_USAGE } from '../../../terminal/process/exit-codes.ts';
import type { ImportOptions, Side } from './import-options.ts';

export interface TlsFiles {
  readonly cacert?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

export interface DialedPlace {
  readonly host: string;
  readonly port: number;
  /** Undefined: only if a file is given. */
  readonly isSecure: boolean | undefined;
}

const CONNECT_TIMEOUT_MS = 10_000;

export class ToolDialer {
  readonly place: DialedPlace;
  readonly isSecure: boolean;
  private readonly tls: TlsOptions;
  readonly nameOf: (setting: string) => string;

  /** `prefix`: of the options that name the files. @throws CommandFailure */
  constructor(place: DialedPlace, { cacert = '', cert = '', key = '' }: TlsFiles = {}, prefix = '--') {
    const hasFiles = cacert + cert + key !== '';
    this.place = place;
    this.isSecure = place.isSecure ?? hasFiles;
    this.nameOf = (setting) => prefix + setting;
    if (hasFiles && !this.isSecure)
      throw new CommandFailure(
        EXIT_USAGE,
        `the scheme of ${this.name} has no TLS: change it, or give no certificates`,
      );
    if ((cert === '') !== (key === ''))
      throw new CommandFailure(EXIT_USAGE, `${prefix}cert and ${prefix}key go together: give both`);
    this.tls = { ...readCertificateFiles({ cacert, cert, key }, prefix), isVerified: true, isDefault: false };
  }

  /** @throws CommandFailure */
  static ofSide(side: Side, place: DialedPlace, options: ImportOptions): ToolDialer {
    const files = {
      cacert: options[`${side}Cacert`],
      cert: options[`${side}Cert`],
      key: options[`${side}Key`],
    };
    return new ToolDialer(place, files, `--${side}-`);
  }

  get name(): string {
    const { host, port } = this.place;
    return `${host.includes(':') ? `[${host}]` : host}:${port}`;
  }

  /** Rejects with CommandFailure. */
  async connect(protocol: 'http/1.1' | 'none'): Promise<Duplex> {
    const { tls, nameOf, isSecure } = this;
    const endpoint = { text: this.name, address: { kind: 'tcp', ...this.place }, isSecure } as const;
    const socket = await dial(endpoint, { tls, nameOf, protocol, timeoutMs: CONNECT_TIMEOUT_MS });
    if ('kind' in socket) throw this.failure(socket.text);
    return socket;
  }

  /** For a server that ends the connection before its first answer. With TLS 1.3, it refuses a certificate like that. */
  get hangUpAdvice(): string {
    if (!this.isSecure) return `if it speaks TLS, give ${this.nameOf('cacert')}`;
    const hasCertificate = this.tls.certificate !== undefined;
    return `unless it has just stopped, ${clientCertificateText({ hasCertificate, nameOf: this.nameOf })}`;
  }

  failure(cause: string): CommandFailure {
    return new CommandFailure(EXIT_FAILED, `${this.name} does not answer: ${cause}`);
  }
}
