/** The numbered machines that run the same `synod assemble`, and what their platform gives them: the size and the key. */
import { readFileSync } from 'node:fs';
import type { MemberFacts } from '@synod/coordination';
import { hostOf } from '@synod/network/sockets/socket-url.ts';
import { refuse } from '../../../base/flags/config-problem.ts';
import { countOf, invalid } from '../../../base/flags/flag-values.ts';
import { passphrasesIn } from '../../../base/flags/passphrase-file.ts';
import { isHost } from '../cluster-settings.ts';
import { SET_SIZE_MAX } from '../limits.ts';
import { StatefulSet } from './stateful-set.ts';

const NUMBER = '{n}';
export const KEY_NAME = 'cluster.key';

export class MemberSet {
  /** Of this machine. */
  readonly number: number;
  readonly statefulSet: StatefulSet | undefined;
  /** Undefined: the members keep the key in a Secret. */
  readonly keyFile: string | undefined;
  private readonly namePrefix: string;
  private readonly addresses: string;
  private readonly givenSize: number | undefined;

  /** @throws ConfigFailure */
  constructor(
    name: string,
    options: Readonly<Record<string, string>>,
    environment: Readonly<Record<string, string | undefined>>,
  ) {
    const { addresses, size, statefulset, 'cluster-key': keyFile } = options;
    const [, prefix = '', digits] = /^(.*?)(0|[1-9]\d*)$/.exec(name) ?? [];
    if (digits === undefined)
      invalid({ text: name, origin: '--name' }, 'it must end in this member’s number, as in synod-0');
    if (addresses?.split(NUMBER).length !== 2 || !isHost(addresses.replace(NUMBER, '0')))
      refuse(
        `--addresses must be a host name without scheme and port, with ${NUMBER} for a member’s number, as in synod-${NUMBER}.example.com.`,
      );
    if ((size === undefined) === (statefulset === undefined)) refuse('give either --size or --statefulset.');
    if (statefulset === undefined && keyFile === undefined)
      refuse('--size needs --cluster-key. Give all members the same file, made by `openssl rand -hex 32`.');
    if (statefulset === undefined && 'zone-of-node' in options) refuse('--zone-of-node needs --statefulset.');
    this.number = Number(digits);
    this.namePrefix = prefix;
    this.addresses = addresses.toLowerCase();
    this.keyFile = keyFile;
    this.givenSize =
      size === undefined ? undefined : countOf({ text: size, origin: '--size' }, 1, SET_SIZE_MAX);
    this.statefulSet = statefulset === undefined ? undefined : new StatefulSet(statefulset, environment);
  }

  nameOf(number: number): string {
    return this.namePrefix + number;
  }

  addressOf(number: number): string {
    return this.addresses.replace(NUMBER, String(number));
  }

  /** By the address, because a member has no name until it has started. */
  readonly numberOf = ({ peerUrls }: Pick<MemberFacts, 'peerUrls'>): number | undefined => {
    const host = hostOf(peerUrls[0]!);
    const [before, after] = this.addresses.split(NUMBER) as [string, string];
    const number = Number(host.slice(before.length, host.length - after.length));
    return this.addressOf(number) === host ? number : undefined;
  };

  async size(): Promise<number> {
    return this.givenSize ?? (await this.statefulSet!.replicas());
  }

  /** The lines of `cluster.key`, read anew. None: the Secret is still empty. Rejects with ConfigFailure if it is no key. */
  async passphrases(): Promise<readonly string[]> {
    if (this.keyFile !== undefined) return passphrasesOf(this.keyFile, '--cluster-key', readFileSync);
    const text = (await this.statefulSet!.secret('key'))[KEY_NAME];
    return text ? passphrasesOf(KEY_NAME, `the Secret ${this.statefulSet!.name}-key`, () => text) : [];
  }

  async keepPassphrases(passphrases: readonly string[]): Promise<void> {
    await this.statefulSet!.fillSecret('key', { [KEY_NAME]: `${passphrases.join('\n')}\n` });
  }
}

function passphrasesOf(text: string, origin: string, readFile: (path: string) => string | Buffer): string[] {
  return passphrasesIn({ text, origin }, { readFile, workingDirectory: process.cwd() });
}
