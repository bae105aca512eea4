/**
 * A member moves by starting with another address in `peers`. It dials the others, and they answer on its connections until it has entered
 * the address in the list of members. This file enters the address, finds members that have moved, and keeps a copy from starting.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { ignoreTimeout } from '@synod/coordination/waiting/waits.ts';
import { addressOf, isSecureUrl } from '@synod/network/sockets/socket-url.ts';
import { SecureDialer } from '@synod/network/tls/secure-dialer.ts';
import { markOutdated, OUTDATED_MARK } from '@synod/runtime/start/damage.ts';
import { askAll } from '@synod/runtime/start/join-cluster.ts';
import { JOIN_PACES } from '@synod/runtime/start/limits.ts';
import { StartFailure } from '@synod/runtime/start/start-failure.ts';
import { UNREF } from '@synod/runtime/time/waiting.ts';
import { runsAt } from '@synod/runtime/transport/ask-member.ts';
import type { ListedMember } from '@synod/runtime/transport/cluster-question.ts';
import { TRANSPORT_TIMING } from '@synod/runtime/transport/limits.ts';
import { readLastMembers, writeLastMembers } from './last-members.ts';
import { TICKS_PER_ELECTION } from './machine/limits.ts';
import type { MachineMember } from './machine-member.ts';
import type { ReplicationConfig } from './replication-options.ts';

export interface MemberMovesParts {
  readonly config: ReplicationConfig;
  readonly clusterId: string;
  readonly member: MachineMember;
  readonly founders: readonly ListedMember[];
  /** `found` has changed. */
  readonly changed: () => void;
}

/** A member can listen at these hosts, but nobody can dial them. */
const WILDCARD = /\/\/(0\.0\.0\.0|\[::\]):/;

export class MemberMoves {
  private readonly parts: MemberMovesParts;
  /** Entries of `peers` at which this cluster has answered. Each stays until the list agrees. */
  private confirmed: ListedMember[] = [];
  /** Another member's list. It counts until this member has caught up. */
  private told: readonly ListedMember[] = [];
  /** The list on disk. Until this member has caught up, it may be newer than the state. */
  private last: readonly ListedMember[];
  /** The addresses with a question under way. */
  private readonly asking = new Set<string>();
  private isEntering = false;
  private hasWarned = false;
  private ticks = 0;

  constructor(parts: MemberMovesParts) {
    this.parts = parts;
    this.last = readLastMembers(parts.config.dataDirectory);
  }

  /** The members that may be elsewhere than this member's list says. */
  get found(): ListedMember[] {
    return [...this.confirmed, ...this.told, ...this.last].filter((member) => this.isNews(member));
  }

  /**
   * Call it before this member connects to any peer. Two processes with one id could vote twice.
   * @throws StartFailure if this member runs elsewhere, or did so at an earlier attempt
   */
  async refuseCopy(): Promise<void> {
    const { config, member } = this.parts;
    const mark = join(config.dataDirectory, OUTDATED_MARK);
    if (existsSync(mark)) throw new StartFailure(readFileSync(mark, 'utf8').trim());
    await this.search();
    const listed = this.known.find(({ id }) => id === member.id)?.peerUrls ?? [];
    const told = this.told.find(({ id }) => id === member.id)?.peerUrls ?? [];
    for (const url of new Set([...listed, ...told])) {
      if (!(await this.runsAt(url))) continue;
      const reason = `'${config.name}' was found running at ${url}, so ${config.dataDirectory} is an old copy of its data. Delete the copy. To move the member, close it first, and then copy its directory.`;
      // A supervisor would start the copy again and again, until the member is down for a moment.
      markOutdated(config.dataDirectory, reason, config.log);
      throw new StartFailure(reason);
    }
  }

  tick(): void {
    const { member, changed } = this.parts;
    if (++this.ticks % TICKS_PER_ELECTION === 0 && member.replica!.wayUp === undefined) void this.search();
    if (!member.hasAnnounced) return;
    const before = this.found.length;
    this.keepList();
    this.confirmed = this.confirmed.filter((peer) => this.isNews(peer));
    this.told = [];
    if (this.found.length < before) changed();
    if (!this.isEntering) this.enterAddress();
  }

  /** Stores the list if it has an address that the next start would not know. */
  keepList(): void {
    const { config, member, founders } = this.parts;
    if (!member.hasAnnounced) return;
    const list = member.state.directory.list().map(({ id, name, peerUrls }) => ({ id, name, peerUrls }));
    const kept = new Map(
      (this.last.length > 0 ? this.last : founders).map(({ id, peerUrls }) => [id, peerUrls]),
    );
    if (list.every(({ id, peerUrls }) => isDeepStrictEqual(peerUrls, kept.get(id)))) return;
    this.last = list;
    try {
      writeLastMembers(config.dataDirectory, list);
    } catch (error) {
      config.log.warn(
        `The members' addresses cannot be stored: ${error}. If one has moved, give its address in \`peers\`.`,
      );
    }
  }

  private get known(): readonly ListedMember[] {
    return this.last.length > 0 ? this.last : this.parts.member.state.directory.list();
  }

  private get ownUrl(): string {
    return this.parts.config.advertisePeerUrls[0]!;
  }

  private canDial(url: string): boolean {
    return this.parts.config.peerTls !== undefined || !isSecureUrl(url);
  }

  /** Whether another process answers there as this member. With `listen`, even its own address may lead to one. */
  private async runsAt(url: string): Promise<boolean> {
    const { config, member, clusterId } = this.parts;
    const isOwn = url === this.ownUrl;
    const ownPort = isOwn ? config.listenUrl : this.ownUrl;
    if (url.replace(/^\w+/, '') === ownPort.replace(/^\w+/, '') || !this.canDial(url)) return false;
    return await runsAt(
      { ...addressOf(url), tenant: config.tenant },
      {
        clusterId,
        id: member.id,
        dialer: config.peerTls && new SecureDialer(config.peerTls),
        // Some routers drop a connection to their own address, and every start would wait for it.
        timeoutMs: isOwn ? Math.ceil(config.electionTimeoutMs) : TRANSPORT_TIMING.handshakeTimeoutMs,
      },
    );
  }

  private isNews({ name, peerUrls }: ListedMember): boolean {
    const listed = this.parts.member.state.directory.list().find((member) => member.name === name);
    return name !== '' && listed !== undefined && listed.peerUrls.join() !== peerUrls.join();
  }

  /** Asks the members in the list and in `peers`. Resolves at the first answer, and after an election timeout at the latest. */
  private search(): Promise<void> {
    const { config, member } = this.parts;
    // A list without applied entries has the founders' first addresses, which may be long gone.
    const listed = member.state.appliedIndex === 0 ? this.last : this.known;
    const others = [...listed, ...config.founders].filter(({ name }) => name !== config.name);
    const urls = new Set(others.flatMap(({ peerUrls }) => peerUrls));
    const questions = [...urls]
      .filter((url) => url !== this.ownUrl && this.canDial(url) && !this.asking.has(url))
      .map((url) => this.ask(url));
    const { promise, resolve } = Promise.withResolvers<void>();
    for (const question of questions) void question.then((hasAnswered) => hasAnswered && resolve());
    void Promise.all(questions).then(() => resolve());
    return UNREF.withTimeout(promise, config.electionTimeoutMs, 'the search').catch(ignoreTimeout);
  }

  /** @returns whether a member of this cluster has answered */
  private async ask(url: string): Promise<boolean> {
    const { config, clusterId, member, changed } = this.parts;
    this.asking.add(url);
    const [facts] = (await askAll([url], config.peerTls, JOIN_PACES.answerMs, config.tenant)).told;
    this.asking.delete(url);
    if (facts?.clusterId !== clusterId) return false;
    const given = config.founders.filter(({ peerUrls }) => peerUrls.includes(url));
    this.confirmed = [...new Set([...this.confirmed, ...given.filter((peer) => this.isNews(peer))])];
    if (!member.hasAnnounced) this.told = facts.members;
    changed();
    return true;
  }

  private enterAddress(): void {
    const { config, member } = this.parts;
    const { directory } = member.state;
    const { ownUrl } = this;
    const listed = directory.member(member.id)?.peerUrls;
    if (listed === undefined || listed.includes(ownUrl)) return;
    if (WILDCARD.test(ownUrl)) {
      this.warnOnce(
        `nobody can dial it. Give it as \`listen\`, and in \`peers\` the address for the others.`,
      );
      return;
    }
    const holder = directory.list().find(({ peerUrls }) => peerUrls.includes(ownUrl));
    if (holder !== undefined) {
      this.warnOnce(
        `${holder.name || 'a new member'} is listed there. It waits until that member has moved or is removed.`,
      );
      if (listed.length === 0) return;
    }
    this.isEntering = true;
    // Two members that swap addresses would wait for each other, so each gives up its old one. The next tick repeats a failed change.
    void member
      .membership!.change({
        module: 'members',
        kind: 'update',
        id: member.id,
        peerUrls: holder === undefined ? [ownUrl] : [],
      })
      .catch(() => undefined)
      .then(() => {
        this.isEntering = false;
        if (directory.member(member.id)?.peerUrls.includes(ownUrl))
          config.log.info('entered the new address of this member', { address: ownUrl });
      });
  }

  private warnOnce(why: string): void {
    if (!this.hasWarned)
      this.parts.config.log.warn(`This member cannot move to ${this.ownUrl}, because ${why}`);
    this.hasWarned = true;
  }
}
