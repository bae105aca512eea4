/** A capability's part in a cluster of `synod init`. Its ports are those of `synod dev`. */
import type { ClusterSettings } from '@synod/coordination/setup/setup-module.ts';

export interface ManagedSupport<Settings> {
  readonly isOnByDefault?: true;
  /** It cannot be switched off again. */
  readonly isPermanent?: true;
  /** The flags that make its ports safe. `secretFile` has a secret of this capability that is the same at every member. */
  flags?(secretFile: string): Record<string, string>;
  /** Installs what this machine lacks, or rejects with a message for the operator. */
  equip?(settings: Settings): Promise<void>;
  /** What its clients read from their environment. */
  variables(credentials: ClientCredentials): Record<string, string>;
}

export interface ClientCredentials {
  readonly user: string;
  /** Of a login key. The secret is also a password of the user. */
  readonly keyId: string;
  readonly secret: string;
  /** For a capability with accounts of its own: the same in all files of this user. Root's is what `secretFile` has. */
  readonly lastingSecret: string;
  readonly authorityFile: string;
  readonly settings: ClusterSettings;
  /** HOST:PORT at every member: of the capability's port with this name, or else of the port for clients. */
  addresses(port?: string): string[];
}

/** For clients that sign as Amazon's do. */
export function signingVariables(
  { keyId, secret, authorityFile }: ClientCredentials,
  region: string,
): Record<string, string> {
  return {
    AWS_ACCESS_KEY_ID: keyId,
    AWS_SECRET_ACCESS_KEY: secret,
    AWS_REGION: region,
    AWS_DEFAULT_REGION: region,
    AWS_CA_BUNDLE: authorityFile,
  };
}
