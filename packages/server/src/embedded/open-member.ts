/**
 * `synod/embedded`: a member of a cluster inside the application's own process. Three processes make a quorum, and each uses it
 * through the same SDK as over the network, but without a socket.
 */

import { readUrl } from '@synod/runtime/addresses/urls.ts';
import { libraryError } from '@synod/runtime/embedding/library-error.ts';
import { checkDirectory, checkPeers } from '@synod/runtime/embedding/peers-option.ts';
import { RefusingPeers } from '@synod/runtime/embedding/refusing-peers.ts';
import { StartFailure } from '@synod/runtime/start/start-failure.ts';
import { orAborted } from '@synod/sdk/cancellation.ts';
import { InvalidError } from '@synod/sdk/errors.ts';
import { CAPABILITIES } from '../capabilities/list.ts';
import type { MemberConfig } from '../host/member-config.ts';
import { readConfig } from '../member/config/read-config.ts';
import type { RunningMember } from '../member/running-member.ts';
import { startMember } from '../member/start-member.ts';
import {
  checkEmbedding,
  type EmbeddedMember,
  type EmbeddingOptions,
  logOf,
  type OwnOptionNames,
  sourcesOfFlags,
  stoppedEarly,
  withClient,
} from './embedding.ts';

export { type EmbeddedObserverOptions, openObserver } from './open-observer.ts';
export type { EmbeddedMember, EmbeddingOptions };

/** Who this member is, and where it finds the others. */
export interface MemberOptions extends EmbeddingOptions {
  /** Where this member keeps its data; made if it is missing. One directory a member. */
  readonly dataDirectory: string;
  /** This member's name in `peers`. Default: `member`. */
  readonly name?: string;
  /**
   * Where each member of the cluster listens for the others, by name, this one included:
   * `{ a: 'http://10.0.0.1:2380', b: 'http://10.0.0.2:2380', c: 'http://10.0.0.3:2380' }`. Default: this member alone.
   */
  readonly peers?: Readonly<Record<string, string>>;
  /** Where other programs can reach the cluster, such as `http://127.0.0.1:2379`. Default: nowhere. */
  readonly clientUrls?: string | readonly string[];
  /** How the members agree. Default: `raft`. The same at every member, and cannot be changed later. */
  readonly protocol?: 'raft' | 'paxos';
}

const OPTIONS: OwnOptionNames<MemberOptions> = {
  dataDirectory: true,
  name: true,
  peers: true,
  clientUrls: true,
  protocol: true,
};

/**
 * Runs a member in this process. Resolves when the member serves: with several peers, when a majority of them runs.
 * @throws InvalidError if the options do not fit together, or do not fit the data directory or the other members
 * @example
 * const member = await openMember({ dataDirectory: './data' }); // for a cluster, add `name` and `peers`
 * await member.synod.put('greeting', 'hello');
 * await member.close();
 */
export async function openMember(options: MemberOptions): Promise<EmbeddedMember> {
  checkEmbedding('openMember()', options, OPTIONS);
  const { signal } = options;
  const config = configOf(options);
  const { name } = config;
  const names = Object.keys(options.peers ?? {});
  let refused: (reason: string) => void = () => undefined;
  const refusal = new Promise<string>((resolveRefusal) => {
    refused = resolveRefusal;
  });
  const refusing = new RefusingPeers(() => names.length, refused);
  const nameOf = (id: string): string => config.founders.find((founder) => founder.id === id)?.name ?? id;
  const running = await started(CAPABILITIES, config, logOf(options), {
    otherNames: names.filter((other) => other !== name),
    onRefused: (peer, reason) => refusing.refused(nameOf(peer), reason),
    ...(signal === undefined ? {} : { stopping: signal }),
  });
  try {
    const ends = [running.ready, running.failed.then(stoppedEarly), refusal.then(neverAMajority)];
    await orAborted(Promise.race(ends), signal);
    if (names.length > 1 && running.memberNames.length === 1) throw isAlone(config.dataDirectory, names);
    return await withClient(name, running, options);
  } catch (error) {
    await running.stop();
    throw error;
  }
}

const ALONE = 'http://127.0.0.1:0';
const HOST_NAME = /^(https?:\/\/)[^:[\]]+/i;

function configOf(options: MemberOptions): MemberConfig {
  const { name = 'member', clientUrls, protocol, settings = {} } = options;
  // A variable that is undefined by mistake must not give each process a cluster of its own.
  const peers = 'peers' in options ? options.peers : { [name]: ALONE };
  const own = checkPeers(name, peers);
  const flags = {
    name,
    'data-dir': checkDirectory(options.dataDirectory),
    'initial-cluster': Object.entries(peers)
      .map(([peer, url]) => `${peer}=${url}`)
      .join(','),
    'initial-advertise-peer-urls': own,
    // The flag takes no host name, as in etcd. Node can listen on one, so the real address replaces this one below.
    'listen-peer-urls': own.replace(HOST_NAME, '$1localhost'),
    ...(clientUrls === undefined ? {} : addresses([clientUrls].flat().join(','))),
    ...(protocol === undefined ? {} : { consensus: protocol }),
    ...settings,
  };
  const result = readConfig(sourcesOfFlags(flags));
  if (!result.ok) throw libraryError(result.problem, result.problem);
  return {
    ...result.config,
    ...('listen-peer-urls' in settings ? {} : { listenPeerUrls: [readUrl(own) as string] }),
    ...(clientUrls === undefined ? { listenClientUrls: [], advertiseClientUrls: [] } : {}),
  };
}

function addresses(urls: string): Readonly<Record<string, string>> {
  return { 'listen-client-urls': urls, 'advertise-client-urls': urls };
}

async function started(...parts: Parameters<typeof startMember>): Promise<RunningMember> {
  try {
    return await startMember(...parts);
  } catch (error) {
    if (!(error instanceof StartFailure)) throw error;
    throw libraryError(error, error);
  }
}

function neverAMajority(reason: string): never {
  throw new InvalidError(
    `This member cannot reach a majority: ${reason}`,
    'Give every member of the cluster the same `peers`.',
  );
}

/** Each of several members that were once started alone has a cluster of its own, so no lock would exclude the others. */
function isAlone(dataDirectory: string, names: readonly string[]): InvalidError {
  return new InvalidError(
    `The cluster of ${dataDirectory} has only this member, but \`peers\` names ${names.join(', ')}`,
    'To found a cluster of all, give each an empty directory. To keep these data, save a backup of this member alone, and restore it for each member (docs/use/embedded.md).',
  );
}
