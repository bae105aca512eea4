/** The file store at a witness: it votes in the group of names, and has no disk of blobs. */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { IDENTITY } from '@synod/coordination/files/blobs/blob-shelf.ts';
import type { StoreView } from '@synod/coordination/files/blobs/disk-watch.ts';
import { haveLastCopy, isMemberNeeded } from '@synod/coordination/files/blobs/store-health.ts';
import { filesModule } from '@synod/coordination/files/state/files-module.ts';
import { groupDirectory } from '@synod/runtime/volume/group-directory.ts';
import type { GroupState } from '../../engine/groups/groups-api.ts';
import { refuseOwnData } from '../../host/contract/witness.ts';
import type { BasicHost, Protocol } from '../../host/host.ts';
import { BLOBS, GROUP } from './backup/blob-record.ts';

export class FileWitness implements Protocol {
  private readonly host: BasicHost;
  /** As of the last time that the group was open and at rest. */
  private view: StoreView | undefined;
  private group: GroupState | undefined;

  constructor(host: BasicHost) {
    this.host = host;
  }

  async prepare(): Promise<void> {
    const directory = groupDirectory(this.host.config.dataDirectory, BLOBS);
    if (existsSync(join(directory, IDENTITY))) refuseOwnData('copies of files', directory);
  }

  async listen(): Promise<void> {}

  serve(): void {
    void this.keepGroupOpen();
  }

  stop(): void {}

  private async keepGroupOpen(): Promise<void> {
    const { groups } = this.host;
    while (await groups.untilFounded(GROUP)) {
      this.group = await groups.openState({
        name: GROUP,
        modules: [filesModule],
        haveLastCopy: (members) => this.mayHold((view) => haveLastCopy(view, members)),
        needsMember: (member) => this.mayHold((view) => isMemberNeeded(view, member)),
      });
      if (this.group?.closing.aborted === false) await once(this.group.closing, 'abort');
    }
  }

  /** A witness may be asked to let a member go, or to grant a repair. It takes its links for the answers of the disks. */
  private mayHold(holds: (view: StoreView) => boolean): boolean {
    if (this.group?.closing.aborted === false && this.group.machine.isAtRest) {
      const layout = this.group.machine.state(filesModule).store.ledger.layout();
      const unmeasured = { isAway: false, freeBytes: 0, heldBytes: 0, heldBlobs: 0 };
      const disks = layout.disks
        .filter(({ status }) => status !== 'gone')
        .map((disk) => ({ ...disk, ...unmeasured, isReachable: this.host.reaches(disk.member) }));
      this.view = { ...layout, disks };
    }
    return this.view === undefined || holds(this.view);
  }
}
