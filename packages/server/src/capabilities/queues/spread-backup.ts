/**
 * The groups of queues in a backup, at a member that lacks some. Their hosts capture them at different moments. These agree if no
 * letter arrives or leaves an outbox from the first to the last, and group 0 is the last (B2).
 */
import { present } from '@synod/coordination/state/present.ts';
import { QUEUE_GROUP_MODULES } from '@synod/coordination/topics/topics-module.ts';
import type { BackupShare, BackupUnderWay, CapturedPart } from '../../host/contract/backup.ts';
import type { BasicHost } from '../../host/host.ts';
import { BackupProblem } from '../../services/backup/backup-problem.ts';
import type { HostHolds } from '../../services/backup/taking/backup-holds.ts';
import { catchUpWith } from '../../services/backup/taking/store-part.ts';
import type { QueueBroker } from './broker/broker.ts';
import { groupNumberIn } from './model/queue-names.ts';

export interface SpreadBackupParts {
  readonly host: BasicHost;
  readonly letters: HostHolds;
  /** Undefined: the member does not serve, as after a start without a quorum. */
  broker(): QueueBroker | undefined;
}

export class SpreadBackup implements BackupShare {
  private readonly parts: SpreadBackupParts;
  private readonly underWay: BackupUnderWay;
  private readonly released = new AbortController();
  private captured: readonly CapturedPart[] = [];
  /** Those of group 0, before the first capture. */
  private ownMarks: string | undefined;

  constructor(parts: SpreadBackupParts, underWay: BackupUnderWay) {
    this.parts = parts;
    this.underWay = underWay;
  }

  /** `prepare` tells of one that no host gives. One that is founded after it has nothing that the backup must have. */
  groups(): string[] {
    return foundedGroups(this.parts.host);
  }

  async quiet(): Promise<void> {
    const { ended } = this.underWay;
    ended.throwIfAborted();
    ended.addEventListener('abort', () => this.released.abort());
    await this.parts.letters.holdUntil(this.released.signal);
  }

  /** A member that this one does not reach has no hold, so the marks of the groups are compared as well. */
  async prepare(): Promise<string[]> {
    const { host } = this.parts;
    const { capturePlaced } = await import('../../services/backup/taking/placed-part.ts');
    const hasQuorum = await catchUpWith(host.service);
    this.ownMarks = this.marksOfGroupZero();
    const names = this.groups().sort((one, other) => one.localeCompare(other));
    const before = await Promise.all(names.map((name) => this.marksOf(name)));
    const given = await Promise.all(
      names.map((name) => capturePlaced(host, { name, modules: QUEUE_GROUP_MODULES }, this.underWay)),
    );
    for (const name of names.filter((_, at) => given[at] === undefined))
      this.underWay.lacks(
        `the group ${name}, which none of its hosts gives`,
        'Start them, and see `synod group list`.',
      );
    await Promise.all(
      names.map(async (name, at) => {
        if (given[at]?.hasQuorum && (await this.marksOf(name)) !== before[at]) throw lettersMoved(name);
      }),
    );
    // Now the directory knows every queue and every deletion that a captured group knows.
    if (hasQuorum && !(await catchUpWith(host.service)))
      throw new BackupProblem('group 0 has lost its quorum during the capture. Try again');
    this.captured = given.flatMap((one) => one?.part ?? []);
    return names.filter((_, at) => given[at]?.hasQuorum === false);
  }

  obstacle(): undefined {
    if (this.ownMarks !== undefined && this.marksOfGroupZero() !== this.ownMarks)
      throw lettersMoved('group 0');
  }

  capture(): readonly CapturedPart[] {
    this.released.abort();
    return this.captured;
  }

  private marksOfGroupZero(): string | undefined {
    return this.parts.broker()?.groups.open.get(0)?.state.store.outbox.marks;
  }

  private async marksOf(name: string): Promise<string | undefined> {
    const router = this.parts.broker()?.router;
    const number = present(groupNumberIn(name), 'a group of queues has a number');
    // Undefined: no quorum tells them.
    return await router?.read(number, 'letterMarks', {}).catch(() => undefined);
  }
}

export function foundedGroups({ groups }: Pick<BasicHost, 'groups'>): string[] {
  return groups.list().flatMap(({ name }) => (groupNumberIn(name) === undefined ? [] : name));
}

function lettersMoved(group: string): BackupProblem {
  return new BackupProblem(
    `messages may have moved between ${group} and another group during the capture. Try again, and see \`synod health\``,
  );
}
