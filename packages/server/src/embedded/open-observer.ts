/** An observer inside the application's own process: a copy of the keys that follows a cluster, and needs no port. */
import { randomBytes } from 'node:crypto';
import { addAbortListener } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { addressTowards } from '@synod/network/sockets/address-towards.ts';
import { libraryError } from '@synod/runtime/embedding/library-error.ts';
import { checkDirectory } from '@synod/runtime/embedding/peers-option.ts';
import { hasIdentityFile, readIdentityFile } from '@synod/runtime/start/identity-file.ts';
import { StartFailure } from '@synod/runtime/start/start-failure.ts';
import { orAborted } from '@synod/sdk/cancellation.ts';
import { InvalidError } from '@synod/sdk/errors.ts';
import { ConfigFailure } from '../base/flags/config-problem.ts';
import type { MemberConfig } from '../host/member-config.ts';
import { givenConfig } from '../member/config/config-sources.ts';
import { readConfig } from '../member/config/read-config.ts';
import { ManagedMember } from '../member/managed/managed-member.ts';
import { MemberHome } from '../member/managed/member-home.ts';
import { observerHome, renewObserverHome } from '../member/managed/observer-home.ts';
import type { RunningMember } from '../member/running-member.ts';
import { startMember } from '../member/start-member.ts';
import { JoinRefusal, parseJoinToken } from '../services/joining/join-token.ts';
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

/** Which cluster to observe. Give either `members` or `token`. */
export interface EmbeddedObserverOptions extends EmbeddingOptions {
  /** The peer URLs of some members, such as `http://10.0.0.1:2380`. */
  readonly members?: string | readonly string[] | undefined;
  /** For a cluster of `synod init`: from `synod token create --role observer`. It brings the addresses and TLS. */
  readonly token?: string | undefined;
  /** For `members` with https: the paths of the peers' authority, and of a certificate that they accept. */
  readonly tls?: { readonly caFile: string; readonly certFile: string; readonly keyFile: string };
  /** Unique in the cluster. Default: the one in `dataDirectory`, or else the host's name with a random ending. */
  readonly name?: string;
  /** Keeps the copy between starts. One directory a process. Default: a temporary one, which is removed at the end. */
  readonly dataDirectory?: string;
  /** It prefers a parent in this zone. */
  readonly zone?: string;
}

const OPTIONS: OwnOptionNames<EmbeddedObserverOptions> = {
  members: true,
  token: true,
  tls: true,
  name: true,
  dataDirectory: true,
  zone: true,
};
/** A journal's files are allocated in full, and a temporary directory may be in memory. */
const JOURNAL_SEGMENT_BYTES = 8 * 2 ** 20;
const SIGN_IN_USE_MS = 5_000;

type Running = Pick<RunningMember, 'connect' | 'ready' | 'failed' | 'stop'>;

/**
 * Resolves when the observer has caught up with the cluster. It gets all keys, and is trusted like a member.
 * @throws InvalidError if the options do not fit together, the token is refused, or no member answers
 * @example
 * const observer = await openObserver({ members: ['http://127.0.0.1:2380'] });
 * console.log(await observer.synod.count({ prefix: 'limits/' }, { stale: true })); // from the local copy
 * await observer.close();
 */
export async function openObserver(options: EmbeddedObserverOptions): Promise<EmbeddedMember> {
  checkEmbedding('openObserver()', options, OPTIONS);
  checkCluster(options);
  const { dataDirectory, signal } = options;
  const directory =
    dataDirectory === undefined
      ? mkdtempSync(join(tmpdir(), 'synod-observer-'))
      : checkDirectory(dataDirectory);
  const tidy = (): void => {
    process.off('exit', tidy);
    if (dataDirectory === undefined) rmSync(directory, { recursive: true, force: true });
  };
  process.on('exit', tidy);
  let running: Running | undefined;
  let signInTimer: NodeJS.Timeout | undefined;
  const stop = async (): Promise<void> => {
    clearInterval(signInTimer);
    await running?.stop();
    tidy();
  };
  try {
    const name = options.name ?? readIdentityFile(directory)?.observes?.name ?? newName();
    running = await start({ ...options, name }, directory);
    const { ready, failed } = running;
    await orAborted(Promise.race([ready, failed.then(stoppedEarly)]), signal);
    const observer = await withClient(name, { connect: () => running!.connect(), failed, stop }, options);
    // A sign-in ends when it is not used, and a new one needs the cluster. A refused read counts as a use too.
    const stayIn = (): unknown => observer.synod.get(name, { stale: true }).catch(() => {});
    if (options.user !== undefined) signInTimer = setInterval(stayIn, SIGN_IN_USE_MS).unref();
    return observer;
  } catch (error) {
    await stop();
    signal?.throwIfAborted();
    const isRefusal =
      error instanceof StartFailure || error instanceof ConfigFailure || error instanceof JoinRefusal;
    throw isRefusal ? libraryError(error, error) : error;
  }
}

function checkCluster({ members = [], token, tls }: EmbeddedObserverOptions): void {
  if (([members].flat().join() === '') === !token)
    throw new InvalidError(
      'An observer needs either `members` or `token`',
      'Give a token of `synod token create --role observer` for a cluster of `synod init`, and otherwise the peer URLs that `synod member list` shows.',
    );
  if (tls === undefined) return;
  if (token) throw new InvalidError('A token brings its own certificates', 'Leave `tls` out.');
  if (![tls?.caFile, tls?.certFile, tls?.keyFile].every((path) => typeof path === 'string'))
    throw new InvalidError('`tls` is incomplete', 'Give the paths `caFile`, `certFile` and `keyFile`.');
}

function newName(): string {
  return `${hostname().split('.')[0]!.slice(0, 50)}-${randomBytes(4).toString('hex')}`;
}

type NamedOptions = EmbeddedObserverOptions & { readonly name: string };

async function start(options: NamedOptions, directory: string): Promise<Running> {
  const { name, members, token, tls, zone, settings = {}, signal } = options;
  const log = logOf(options);
  // The signal is for the opening only. It must not end a later repair.
  const opening = new AbortController();
  const listener = signal && addAbortListener(signal, () => opening.abort());
  const tuning = { journalSegmentBytes: JOURNAL_SEGMENT_BYTES, stopping: opening.signal };
  const sources = sourcesOfFlags({
    name,
    'data-dir': directory,
    ...(!token && { observe: [members].flat().join() }),
    ...(zone && { zone }),
    ...(tls && {
      'peer-trusted-ca-file': tls.caFile,
      'peer-cert-file': tls.certFile,
      'peer-key-file': tls.keyFile,
    }),
    ...settings,
  });
  const embed = (config: MemberConfig): MemberConfig => ({
    ...config,
    observe: { ...config.observe!, isTransient: true },
    ...(!('listen-client-urls' in settings) && { listenClientUrls: [], advertiseClientUrls: [] }),
  });
  try {
    if (!token) {
      const result = readConfig(sources);
      if (!result.ok) throw libraryError(result.problem, result.problem);
      return await startMember(sources.capabilities, embed(result.config), log, tuning);
    }
    const given = { flags: givenConfig(sources, log.warn).flags, sources, embed };
    const member = new ManagedMember({ home: await homeOf(options, directory), given, log, tuning });
    await member.start();
    return member;
  } finally {
    listener?.[Symbol.dispose]();
  }
}

/** A directory that has joined goes on after its token has expired. */
async function homeOf(options: NamedOptions, directory: string): Promise<MemberHome> {
  const { name, signal } = options;
  const token = parseJoinToken(String(options.token), 'observer');
  const known = MemberHome.open(directory);
  if (known?.record.observes && known.record.clusterId === token.clusterId) {
    await orAborted(renewObserverHome(known, token, logOf(options).warn), signal);
    return known;
  }
  if (known !== undefined || hasIdentityFile(directory))
    throw new InvalidError(
      `${directory} has the data of a member, or of another cluster`,
      'Give an empty `dataDirectory`.',
    );
  const address = (await addressTowards(token.endpoints)) ?? 'localhost';
  const home = await orAborted(observerHome(token, directory, { name, address, basePort: 0 }), signal);
  home.create();
  return home;
}
