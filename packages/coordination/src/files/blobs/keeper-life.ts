/** Begins a life of the keeper: tells the state which disk this member has. */
import { fromLaterRelease } from '../../state/later-release.ts';
import { FileRefusal } from '../model/file-refusal.ts';
import { type BlobShelf, IDENTITY } from './blob-shelf.ts';
import type { DiskWatch } from './disk-watch.ts';
import type { KeeperPorts } from './keeper-ports.ts';
import type { RoomMaker } from './room-maker.ts';

/** What the parts of a running keeper share. */
export interface KeeperLife {
  /** Its `call` also reaches this member itself. */
  readonly ports: KeeperPorts;
  readonly shelf: BlobShelf;
  readonly watch: DiskWatch;
  readonly room: RoomMaker;
  readonly disk: number;
  readonly life: number;
}

/** The number is the format of the whole directory. */
const IDENTITY_TEXT = /^synod blobs 1\ntoken (\S+)\nlife (\d+)\n$/;

/**
 * Afterwards this member has applied everything that its earlier lives proposed. Before, its state may be older than
 * its files, and must not be used to find garbage (F4).
 */
export async function bootDisk(
  ports: KeeperPorts,
  shelf: BlobShelf,
): Promise<Pick<KeeperLife, 'disk' | 'life'>> {
  const { token, lastLife } = await identify(ports, shelf);
  const run = ports.uniqueText();
  for (;;) {
    try {
      const { voters } = await ports.roster(false);
      const { number, life } = await ports.state.change('boot', {
        member: ports.member,
        token,
        lastLife,
        run,
        voters,
      });
      await writeIdentity(shelf, token, life).catch((error) => {
        // A full disk must still start, or it could never delete anything.
        if (lastLife === 0) throw error;
      });
      return { disk: number, life };
    } catch (error) {
      if (!(error instanceof FileRefusal) || error.code === 'foreignDisk') throw error;
      await ports.sleep(ports.tuning.roundMs);
    }
  }
}

async function identify(ports: KeeperPorts, shelf: BlobShelf): Promise<{ token: string; lastLife: number }> {
  const text = await shelf.readNote(IDENTITY);
  if (text !== undefined) {
    const [, token, lastLife] = IDENTITY_TEXT.exec(text) ?? [];
    if (token === undefined) {
      const format = Number(/^synod blobs (\d+)\n/.exec(text)?.[1]);
      throw new FileRefusal(
        'foreignDisk',
        `the file "identity" ${format > 1 ? fromLaterRelease({ format }) : 'is damaged'}`,
      );
    }
    return { token, lastLife: Number(lastLife) };
  }
  for await (const blobs of shelf.list())
    if (blobs.length > 0) throw new FileRefusal('foreignDisk', 'the file "identity" is missing');
  const token = ports.uniqueText();
  await writeIdentity(shelf, token, 0);
  return { token, lastLife: 0 };
}

function writeIdentity(shelf: BlobShelf, token: string, life: number): Promise<void> {
  return shelf.writeNote(IDENTITY, identityText(token, life));
}

export function identityText(token: string, life: number): string {
  return `synod blobs 1\ntoken ${token}\nlife ${life}\n`;
}
