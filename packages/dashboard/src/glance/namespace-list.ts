/** What `synod namespace list` and the dashboard show. It is also the JSON of the command. */
import { bytesText } from '../text/quantities.ts';

export interface ListedNamespace {
  readonly name: string;
  /** Its name in `synod group list`. */
  readonly group: string;
  readonly protocol: string;
  readonly port: number;
  readonly copies: number;
  /** 0: none. */
  readonly quotaBytes: number;
  /** At each host. 0: no limit. */
  readonly requestsPerSecondMax: number;
  /** `opening`: a member that runs does not serve it yet. */
  readonly state: 'serving' | 'opening' | 'restoring';
  /** The names of those members, if a host serves it. */
  readonly awaited: readonly string[];
  /** The names of the members with a copy. */
  readonly hosts: readonly string[];
  /** Of all members whose port is open. */
  readonly urls: readonly string[];
  /** These four are undefined if no host answers. */
  readonly isAuthEnabled?: boolean | undefined;
  readonly revision?: number | undefined;
  readonly usedBytes?: number | undefined;
  /** It has no space, and takes no writes. */
  readonly isFull?: boolean | undefined;
  /** Ports that cannot be opened. */
  readonly problems: readonly string[];
}

/** By the title of their column. */
export const NAMESPACE_FIGURES = {
  Name: ({ name }) => name,
  Protocol: ({ protocol }) => protocol,
  Port: ({ port }) => `${port}`,
  Hosts: ({ hosts }) => hosts.join(' ') || '-',
  Size: ({ usedBytes }) => (usedBytes === undefined ? '-' : bytesText(usedBytes)),
  Quota: ({ quotaBytes }) => (quotaBytes === 0 ? 'none' : bytesText(quotaBytes)),
  Rate: ({ requestsPerSecondMax: rate }) => (rate === 0 ? 'any' : `${rate}/s`),
  Auth: ({ isAuthEnabled }) => (isAuthEnabled === undefined ? '-' : isAuthEnabled ? 'on' : 'off'),
  State: ({ state, problems, awaited, isFull }) =>
    problems[0] ??
    (isFull ? 'full: takes no writes' : undefined) ??
    (state === 'opening' && awaited.length > 0 ? `serving, but not at ${awaited.join(' ')}` : state),
} satisfies Record<string, (namespace: ListedNamespace) => string>;
