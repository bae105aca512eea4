/** Takes in the image of a namespace that is restored alone, and makes it the first copy of its new group (NS6). */
import { PassThrough } from 'node:stream';
import { groupsModule, MEMBER_CALLER, placementsModule, type RevisionChange } from '@synod/coordination';
import { namespacesModule } from '@synod/coordination/namespaces/namespaces-module.ts';
import { answered } from '../../host/own-calls.ts';
import { read, submit } from '../../host/service-calls.ts';
import { PIECE_WAIT_MS } from './limits.ts';
import type { ManagingParts } from './namespace-parts.ts';

export interface FillPiece {
  readonly group: string;
  /** The bytes before this piece. */
  readonly offset: number;
  /** Empty: the image is whole. */
  readonly base64: string;
  /** Counts in the first piece. */
  readonly change: RevisionChange;
}

export class NamespaceFilling {
  private readonly around: ManagingParts;
  private readonly pieces = new PassThrough().on('error', () => {});
  private readonly planted: Promise<void>;
  private failure: Error | undefined;
  /** Ends the wait of `take` for room. */
  private wake: () => void = () => {};
  private readonly late = setTimeout(() => this.callOff(), PIECE_WAIT_MS).unref();
  private bytes = 0;

  constructor(around: ManagingParts, first: FillPiece) {
    this.around = around;
    this.planted = this.plant(first).catch((error: Error) => {
      this.failure = error;
      this.wake();
    });
  }

  /** Resolves when there is room for the next piece. After the last one: when the group may open. */
  async take({ offset, base64 }: FillPiece): Promise<void> {
    const { disk, config } = this.around.host;
    const piece = Buffer.from(base64, 'base64');
    if (offset !== this.bytes) throw new Error('the member has lost a part of the backup');
    this.bytes += piece.length;
    const refusal = await disk.refusalIn(config.dataDirectory, piece.length);
    if (refusal !== undefined) throw new Error(refusal);
    this.late.refresh();
    if (piece.length === 0) {
      this.pieces.end();
      await this.planted;
    } else if (this.failure === undefined)
      await new Promise<void>((resolve) => {
        this.wake = resolve;
        this.pieces.write(piece, () => resolve());
      });
    if (this.failure !== undefined) throw this.failure;
  }

  callOff(): Promise<void> {
    clearTimeout(this.late);
    this.pieces.destroy(new Error('the restore was called off'));
    return this.planted;
  }

  private async plant({ group, change }: FillPiece): Promise<void> {
    const { host, cluster, plantGroup } = this.around;
    const { service } = host;
    const known = answered(await read(service, namespacesModule, true, (state) => state.inGroup(group)));
    if (known?.stage !== 'filling' || cluster.state(groupsModule).named(group) !== undefined)
      throw new Error('the namespace waits for no backup');
    const found = async (): Promise<number> => {
      const move = {
        name: group,
        edition: 0,
        target: [service.memberId],
        awaited: [],
        reason: 'it was restored here',
      };
      const command = { module: 'placements', kind: 'move', ...move } as const;
      if (!answered(await submit(service, placementsModule, command, MEMBER_CALLER)).isDone)
        throw new Error('the namespace was deleted');
      return cluster.state(groupsModule).named(group)!.number;
    };
    await plantGroup({ directory: host.groups.directoryOf(group), pieces: this.pieces, change, found });
    const command = { module: 'namespaces', kind: 'change', group, stage: 'spreading' } as const;
    answered(await submit(service, namespacesModule, command, MEMBER_CALLER));
  }
}
