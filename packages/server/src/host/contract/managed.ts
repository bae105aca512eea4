/** A capability's part in a cluster of `synod init`. Its ports are those of `synod dev`. */
import type { ClusterSettings } from '@synod/coordination/setup/setup-module.ts';

export interface ManagedSupport<Settings> {
  readonly isOnByDefault?: true;
  /** It cannot be switched off again. */
  readonly isPermanent?: true;
  /** Its ports that browsers use too, by their names in `clientCertificates`. */
  readonly browserPorts?: readonly string[];
  /** The flags that make its ports safe. `secretFile` has a secret of this capability that is the same at every member. */
  flags?(secretFile: string): Record<string, string>;
  /** Installs what this machine lacks, or rejects with a message for the operator. */
  equip?(settings: Settings): Promise<void>;
  /** It has accounts or sessions of its own, and answers `secretsQuestion`. */
  readonly hasOwnSecrets?: true;
  /** Its accounts have the passwords of `lastingSecret`, and it answers `loginEndQuestion`. */
  readonly logins?: {
    /** What it calls an account. */
    readonly noun: string;
    /** How an operator ends an account's login and its sessions. */
    howToEnd(user: string): string;
  };
  /** Why an application's old credentials could reveal the new secrets of a member with these settings, if they could. */
  objectToGrace?(settings: Settings): string | undefined;
  /** The test says whether a user is one of its tokens, which need no password. A copy of the cluster does not get them. */
  loadTokenTest?(): Promise<(user: string) => boolean>;
  /** What its clients read from their environment. */
  variables(credentials: ClientCredentials): Record<string, string>;
  /** For `synod backup rehearse`: reads from the copy as a client, and resolves to what it holds, such as `12 keys`. */
  survey(copy: CopyReader): Promise<string>;
  /** Lines at the end of a credentials file, which only a shell runs. The variables then have the CA file's real path. */
  readonly shellLines?: string;
}

export interface CopyReader {
  /** Those of the copy's `admin.env`. */
  readonly variables: Readonly<Record<string, string>>;
  /** Runs a command with them, and resolves to what it prints. */
  synod(...args: string[]): Promise<string>;
}

/** `shell` is a script that contains the CA. `plain` has only lines of NAME=value, which Docker and systemd need. */
export type CredentialsFormat = 'shell' | 'plain';

export interface ClientCredentials {
  readonly format: CredentialsFormat;
  readonly user: string;
  /** Of a login key. The secret is also a password of the user. */
  readonly keyId: string;
  readonly secret: string;
  /** For a capability with accounts of its own: the same in all files of this user and generation. Root's is what `secretFile` has. */
  readonly lastingSecret: string;
  readonly authorityFile: string;
  readonly settings: ClusterSettings;
  /** The application connects to the default ports of the agent on its own host. */
  readonly isViaAgent: boolean;
  /**
   * HOST:PORT of every member, or of the agent or load balancer in front of them.
   * @param port the name of one of the capability's ports. Default: the client port.
   * @param agentPort where an agent forwards this port, if it does
   */
  addresses(port?: string, agentPort?: number): string[];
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

/** An application may need Amazon's STS for its role there. Only a shell can see that, so the plain format leaves STS alone. */
export function identityVariables(
  { format }: ClientCredentials,
  [address]: readonly string[],
): Record<string, string> {
  return format === 'shell' ? { AWS_ENDPOINT_URL_STS: `https://${address}` } : {};
}
