/** PostgreSQL's group at a witness, which needs none of PostgreSQL's programs. */

import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { memberId } from '@synod/consensus';
import { RETRY_LAST_MS, STARTUP_TIMEOUT_MS } from '@synod/coordination/postgres/limits.ts';
import { Changes } from '@synod/coordination/postgres/reign/changes.ts';
import { CLOCK, sleep, withTimeout } from '@synod/runtime/time/waiting.ts';
import { groupDirectory } from '@synod/runtime/volume/group-directory.ts';
import type { GroupLog } from '../../engine/groups/groups-api.ts';
import { refuseOwnData } from '../../host/contract/witness.ts';
import type { BasicHost, Protocol } from '../../host/host.ts';
import type { WalArchive } from './log/archive.ts';
import { openArchive, openArchiveGroup } from './log/archive-group.ts';
import { diskOfGroup } from './log/database-group.ts';
import { hangUp } from './proxy/router.ts';
import { sendRound, snapshotReceivers } from './roles/archive-source.ts';
import { type PostgresPeerRequest, PostgresPeers } from './roles/peers.ts';
import { Witness } from './roles/witness.ts';
import { GROUP_NAME } from './settings/settings.ts';
import { MessageStream } from './wire/message-stream.ts';
import { fatal } from './wire/messages.ts';

export class PostgresWitness implements Protocol {
  private readonly host: BasicHost;
  private readonly peers: PostgresPeers;
  private readonly changes = new Changes(CLOCK);
  private readonly stopping = new AbortController();
  /** While the group is open. */
  private running: { readonly group: GroupLog; readonly witness: Witness } | undefined;
  /** Of the last time that the group was open. */
  private ended: Promise<void> | undefined;

  constructor(host: BasicHost) {
    this.host = host;
    this.peers = new PostgresPeers(host.streams);
  }

  async prepare(): Promise<void> {
    const { config, groups } = this.host;
    const directory = join(groupDirectory(config.dataDirectory, groups.currentName(GROUP_NAME)), 'server');
    if (existsSync(directory)) refuseOwnData('a PostgreSQL server', directory);
  }

  async listen(): Promise<void> {}

  serve(): void {
    void this.keepGroupOpen();
  }

  async stop(): Promise<void> {
    this.stopping.abort();
    await this.running?.group.close();
    await this.ended;
  }

  private async keepGroupOpen(): Promise<void> {
    const { groups } = this.host;
    const { signal } = this.stopping;
    while ((await groups.untilFounded(GROUP_NAME)) && !signal.aborted) {
      this.peers.enter(groups.currentName(GROUP_NAME), (stream) => void this.accept(stream));
      const archive = openArchive(
        groups,
        groupDirectory(this.host.config.dataDirectory, groups.currentName(GROUP_NAME)),
        {
          changed() {},
          receivers: snapshotReceivers(this.host, this.peers),
        },
      );
      if (archive === undefined) await sleep(RETRY_LAST_MS, signal);
      else await this.runGroup(archive);
    }
  }

  private async runGroup(archive: WalArchive): Promise<void> {
    const { host, peers, changes } = this;
    const group = await openArchiveGroup(host.groups, archive, {
      observe: ({ kind }) => kind === 'roleChanged' && changes.notify(),
    });
    if (group === undefined || group.closing.aborted || this.stopping.signal.aborted)
      return archive.abandon();
    const { replica, closing: stopped } = group;
    const self = memberId(host.service.memberId);
    const witness = new Witness({
      self,
      replica,
      archive,
      peers,
      changes,
      stopped,
      reaches: (member) => host.reaches(member),
      disk: diskOfGroup(host.disk, host.groups.currentName(GROUP_NAME)),
      log: host.log,
    });
    this.running = { group, witness };
    this.ended = once(stopped, 'abort').then(async () => {
      this.running = undefined;
      changes.notify();
      await witness.ended;
      await (this.stopping.signal.aborted ? archive.close() : archive.abandon());
    });
    await this.ended;
  }

  private async accept(stream: Duplex): Promise<void> {
    const { running } = this;
    if (running === undefined) return void stream.destroy();
    const peer = new MessageStream(stream);
    try {
      const request = await withTimeout(
        peer.nextJson<PostgresPeerRequest>(),
        STARTUP_TIMEOUT_MS,
        'the request',
      );
      if (request.kind === 'archive') await sendRound(running.witness.parts, request, peer);
      else peer.sendJson(await running.witness.answer(request));
      hangUp(stream);
    } catch (error) {
      hangUp(stream, fatal(error as Error));
    }
  }
}
