/** The files in an agent's data directory. Each is replaced whole, and only its owner may read it. */

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fromLaterRelease } from '@synod/coordination/state/later-release.ts';
import { writeWhole } from '@synod/network/files/durable-files.ts';
import { refuse } from '../../../base/flags/config-problem.ts';
import { fromJson, toJson } from '../calls/json.ts';
import type { NameChanges } from '../hosts/host-messages.ts';
import type { HostRegistration } from './registrations.ts';

const FORMAT = 1;

export interface AgentCredential {
  readonly name: string;
  readonly secret: string;
  /** Of the join token. Empty: the cluster has refused the secret. */
  readonly tokenId: string;
  readonly endpoints: readonly string[];
  /** PEM. */
  readonly authorities: string;
}

interface Contents {
  readonly agent: AgentCredential;
  readonly registrations: { readonly all: readonly HostRegistration[] };
  readonly names: NameChanges;
}

const REMEDIES: Readonly<Record<keyof Contents, string>> = {
  agent: 'delete it, and start the agent with a token',
  registrations: 'delete it, and register again what came by the HTTP API',
  names: 'DNS waits for the cluster',
};

export class AgentDirectory {
  readonly path: string;

  constructor(path: string) {
    this.path = path;
  }

  /** @throws ConfigFailure */
  read<Name extends keyof Contents>(name: Name): Contents[Name] | undefined {
    const file = join(this.path, `${name}.json`);
    if (!existsSync(file)) return undefined;
    const text = readFileSync(file, 'utf8');
    let format = 0;
    try {
      const content = fromJson(text) as Contents[Name] & { readonly format: number };
      if (content.format === FORMAT) return content;
      format = content.format;
    } catch {
      // The parser's message would quote the secret.
    }
    if (format > FORMAT) refuse(`${file} ${fromLaterRelease({ format })}`);
    refuse(`${file} is damaged: ${REMEDIES[name]}`);
  }

  /** @throws Error of the file system */
  write<Name extends keyof Contents>(name: Name, content: Contents[Name]): void {
    writeWhole(join(this.path, `${name}.json`), toJson({ format: FORMAT, ...content }, false));
  }
}
