/** The options of `replicate()`, and who this member is by them. */

import { resolve } from 'node:path';
import type { Disk } from '@synod/consensus';
import { MemoryBackend } from '@synod/coordination/backend/memory-backend.ts';
import { isSecureUrl } from '@synod/network/sockets/socket-url.ts';
import type { TlsConfig } from '@synod/network/tls/tls-config.ts';
import {
  checkChoice,
  checkMilliseconds,
  checkOptions,
  type OptionNames,
} from '@synod/sdk/argument-checks.ts';
import { InvalidError } from '@synod/sdk/errors.ts';
import type { Log } from '../base/log/log.ts';
import { checkDirectory, checkPeers } from '../embedded/peers-option.ts';
import { foundedCluster } from '../member/config/initial-cluster.ts';
import type { MemberIdentity } from '../member/identity-file.ts';
import { type IdentityConfig, settleIdentity } from '../member/settle-identity.ts';

/** Who this member is, and where it finds the others. */
export interface ReplicationOptions {
  /** Where this member keeps its journal and the state; made if it is missing. One directory a member. */
  readonly dataDirectory: string;
  /** This member's name in `peers`. */
  readonly name: string;
  /**
   * Where each member listens for the others, by name, this one included. All founding members need the same ones. Once a member has
   * data, it knows the others from there, and only its own address counts.
   */
  readonly peers: Readonly<Record<string, string>>;
  /**
   * Whether this member joins a cluster that exists, after `addMember` with its address. `peers` then names some of its members and
   * this one. Default: false, so the members in `peers` found a cluster.
   */
  readonly joins?: boolean;
  /** Default: `raft`. The same at every member, and cannot be changed later. */
  readonly protocol?: 'raft' | 'paxos';
  /** How long the members wait for a silent leader before they elect another one. 1,000 by default. */
  readonly electionTimeoutMs?: number;
  /**
   * Paths of PEM files, for addresses with `https://`. Each member shows its certificate to the others, and accepts only those of the
   * authority `ca`.
   */
  readonly tls?: { readonly cert: string; readonly key: string; readonly ca: string };
}

const OPTIONS: OptionNames<ReplicationOptions> = {
  dataDirectory: true,
  name: true,
  peers: true,
  joins: true,
  protocol: true,
  electionTimeoutMs: true,
  tls: true,
};
const TOKEN = 'replicated';
const SILENT: Log = {
  debug: () => undefined,
  info: () => undefined,
  warn: () => undefined,
  error: () => undefined,
};

/** @throws InvalidError */
export function identityConfigOf(options: ReplicationOptions): IdentityConfig {
  checkOptions('replicate()', options, OPTIONS);
  checkChoice('protocol', options.protocol, ['raft', 'paxos']);
  checkMilliseconds('electionTimeoutMs', options.electionTimeoutMs);
  const { name, peers, joins = false, protocol = 'raft', tls } = options;
  checkPeers(name, peers);
  const secure = Object.values(peers).find(isSecureUrl);
  if (secure !== undefined && tls === undefined)
    throw new InvalidError(`\`peers\` has ${secure}, but there is no certificate`, 'Give it in `tls`.');
  const text = Object.entries(peers)
    .map(([peer, url]) => `${peer}=${url}`)
    .join(',');
  const initialCluster = { text, origin: '`peers`' };
  const { self, ...founded } = foundedCluster({
    name,
    token: TOKEN,
    initialCluster,
    advertisePeerUrls: undefined,
  });
  return {
    ...founded,
    name,
    protocol,
    dataDirectory: checkDirectory(options.dataDirectory),
    memberId: self.id,
    advertisePeerUrls: self.peerUrls,
    initialClusterState: joins ? 'existing' : 'new',
    ...(tls === undefined ? {} : { peerTls: tlsOf(tls) }),
  };
}

function tlsOf({ cert, key, ca }: NonNullable<ReplicationOptions['tls']>): TlsConfig {
  return {
    own: { certificateFile: resolve(cert), keyFile: resolve(key) },
    authoritiesFile: resolve(ca),
    requiresCertificate: true,
    checksAddress: true,
    commonNameIsUser: false,
    versionMin: 'TLSv1.2',
  };
}

/**
 * Who this member is: by its data directory, as a founder, or as the cluster says that it joins.
 * @throws StartFailure or InvalidError (as a rejection)
 */
export async function identityOf(config: IdentityConfig, disk: Disk): Promise<MemberIdentity> {
  const { name, dataDirectory } = config;
  // The state is no table here, so only the journal tells whether this member took part.
  const identity = await settleIdentity(config, { disk, backend: new MemoryBackend() }, SILENT);
  const known = identity.acquaintances.find(({ id }) => id === identity.memberId)?.name ?? '';
  if (!identity.acquaintances.some((member) => member.name === name && member.id !== identity.memberId))
    return identity;
  throw known === ''
    ? new InvalidError(`The cluster has a member named '${name}' already`, 'Give this one another `name`.')
    : new InvalidError(
        `The data directory ${dataDirectory} belongs to member '${known}', not '${name}'`,
        'Each member needs a data directory of its own.',
      );
}
