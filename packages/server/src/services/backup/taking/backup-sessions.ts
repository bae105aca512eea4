/** The backups that a member is giving. A session's name says which member has it, and the others pass its calls on. */

import { randomUUID } from 'node:crypto';
import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { RunningCapability } from '../../../host/contract/capability.ts';
import { membersOf } from '../../../host/health.ts';
import type { Host } from '../../../host/host.ts';
import { BackupProblem } from '../backup-problem.ts';
import { type BegunBackup, type FeedStep, SESSION_LEASE_MS } from '../repository/backup-feed.ts';
import type { KeptFree } from '../targets/backup-target.ts';
import { type CaptureTerms, ClusterCapture, FALLBACKS, LackingData } from './cluster-capture.ts';
import { BEGIN_MS_MAX } from './limits.ts';
import { SESSION, type SessionCall } from './member-backups.ts';

interface OpenSession {
  readonly capture: ClusterCapture;
  readonly ending: AbortController;
  /** Set when the capture has begun. */
  lease?: NodeJS.Timeout;
}

export class BackupSessions {
  private readonly host: Host;
  private readonly capabilities: ReadonlyMap<string, RunningCapability>;
  private readonly open = new Map<string, OpenSession>();

  constructor(host: Host, capabilities: ReadonlyMap<string, RunningCapability>) {
    this.host = host;
    this.capabilities = capabilities;
  }

  /** For a client. Rejects with a message for the operator. */
  async call(call: SessionCall): Promise<object> {
    if (call.action === 'begin')
      return { ...(await this.beginAnywhere(call.allowsGaps === true)), keptFree: keptFree(this.host) };
    const [member = ''] = String(call.session).split('/');
    if (member === this.host.service.memberId) return await this.answer(call);
    if (!/^[\da-f]{16}$/.test(member)) throw new BackupProblem('the call needs the session that begin gave');
    return await this.host.members.ask(member, SESSION, call);
  }

  /** For this member's own sessions. */
  async answer(call: SessionCall): Promise<object> {
    if (call.action === 'begin') return await this.begin(call);
    const session = this.open.get(call.session);
    if (call.action === 'end') this.end(call.session);
    else if (session === undefined)
      throw new BackupProblem(`${this.host.config.name} has restarted, or has waited too long. Try again`);
    else session.lease?.refresh();
    if (call.action !== 'next') return {};
    const step = await session!.capture.next(call.skips === true);
    if (step.kind !== 'binary' || call.takesBinary === true) return step;
    return { kind: 'bytes', base64: Buffer.from(step.bytes).toString('base64') } satisfies FeedStep;
  }

  stop(): void {
    for (const session of this.open.keys()) this.end(session);
  }

  /** One member gives all groups, because the groups of different members would not be of one moment. */
  private async beginAnywhere(allowsGaps: boolean): Promise<object> {
    const { service, members, reaches } = this.host;
    const others = (await membersOf(service)).filter(({ id }) => id !== service.memberId && reaches(id));
    let problem: unknown;
    for (const fallback of FALLBACKS.filter((one) => allowsGaps || one !== 'gap')) {
      const call = { action: 'begin', allowsGaps, fallback } as const;
      try {
        return await this.begin(call);
      } catch (error) {
        problem = error;
      }
      for (const { id } of others) {
        // After a failure, the next member is asked.
        const begun = await members
          .ask(id, { ...SESSION, timeoutMs: BEGIN_MS_MAX }, call)
          .catch(() => undefined);
        if (begun !== undefined) return begun;
      }
      if (!(problem instanceof LackingData)) break;
    }
    throw problem;
  }

  private async begin(terms: CaptureTerms): Promise<Omit<BegunBackup, 'keptFree'>> {
    const session = `${this.host.service.memberId}/${randomUUID()}`;
    const ending = new AbortController();
    const capture = new ClusterCapture(this.host, terms, ending.signal);
    const open: OpenSession = { capture, ending };
    this.open.set(session, open);
    try {
      const begun = await capture.begin(this.capabilities);
      open.lease = setTimeout(() => this.end(session), SESSION_LEASE_MS).unref();
      return { ...begun, session };
    } catch (error) {
      this.end(session);
      throw error;
    }
  }

  private end(name: string): void {
    const session = this.open.get(name);
    this.open.delete(name);
    clearTimeout(session?.lease);
    session?.ending.abort(new BackupProblem('the member has ended the backup. Try again'));
    session?.capture.close();
  }
}

/** Twice the floor, so that a backup does not keep clients from writing. */
function keptFree({ config, disk }: Host): KeptFree {
  const { dataDirectory, journalDirectory = dataDirectory } = config;
  const groups = join(dataDirectory, 'groups');
  const others = existsSync(groups) ? readdirSync(groups).map((name) => join(groups, name)) : [];
  return {
    devices: [dataDirectory, journalDirectory, ...others].flatMap(
      (path) => statSync(path, { throwIfNoEntry: false })?.dev ?? [],
    ),
    bytes: 2 * disk.figures(undefined).floorBytes,
  };
}
