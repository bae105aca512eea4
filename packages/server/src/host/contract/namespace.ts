/** How a capability serves a namespace: with its usual classes, through a host that is derived for it (docs/internals/spec/namespaces.md). */
import type { Host, Protocol } from '../host.ts';

export interface NamespaceAccess {
  /** There is at least one. */
  readonly urls: readonly string[];
  readonly hasRoot: boolean;
  /** As a word for a shell. Undefined: the port has no TLS. */
  readonly authorityFile: string | undefined;
}

export interface NamespaceSupport<Settings> {
  /** The value of `--protocol`, and the name of the port in `--client-cert-ports`. */
  readonly protocol: string;
  /** For the TLS handshake, preferred ones first. */
  readonly alpn: readonly string[];
  /** Its clients can read earlier revisions. Otherwise the namespace always compacts by itself. */
  readonly readsHistory?: true;
  /** Its logins need the password itself. So root also gets it as an access key. */
  readonly checksSecrets?: true;
  /** For a protocol without HTTP: how its addresses are written. */
  addressOf?(url: string): string;
  /** A command to try it with. It must also work in a shell that has the cluster's own credentials as variables. */
  tryIt(access: NamespaceAccess): string;
  /** @param ofMember undefined if the capability is off at this member */
  load(ofMember: Settings | undefined): Promise<ServeNamespace>;
}

/**
 * The result opens no port. It gets its connections after their TLS handshake: through `acceptLocal` if it has that, and otherwise
 * through what it has asked of `host.listeners`. It must end a connection at `atDismissal`.
 */
export type ServeNamespace = (host: Host, listenUrls: readonly string[]) => Protocol;
