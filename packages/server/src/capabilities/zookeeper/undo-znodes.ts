/** The undo of a subtree. */
import { ByteWriter } from '@synod/consensus';
import { IMAGE_ROW, type ZnodeImage } from '@synod/coordination/tree/tree-history.ts';
import { treeModule } from '@synod/coordination/tree/tree-module.ts';
import { TREE_TABLE } from '@synod/coordination/tree/tree-rows.ts';
import { SYSTEM } from '@synod/coordination/tree/tree-verdicts.ts';
import { isAtOrBelow, isValidPath } from '@synod/coordination/tree/znode-paths.ts';
import {
  pastSubtree,
  presentSubtree,
  type ReadTree,
  type Subtree,
  treeDifferences,
  treePage,
} from '@synod/coordination/undo/tree-undo.ts';
import { REVERSAL } from '@synod/coordination/undo/undo-module.ts';
import type { UndoBackup, UndoKind, UndoSubject } from '../../host/contract/undo.ts';
import { UNDO_CALLS } from '../../services/undo/serve-undo.ts';
import { badArguments } from '../../terminal/commands/command-failure.ts';

/** @param check gets each znode that a member gives, and may throw */
export const undoZnodes = (check?: (image: ZnodeImage) => void): UndoKind => ({
  name: 'znodes',
  counter: 'zxid',
  examplePath: '/kafka/config',
  protocols: ['zookeeper'],
  whyKept: 'they are ephemeral now, or have ephemeral znodes below them',
  open(call, given): UndoSubject<string> {
    const path = given.replace(/(?<=.)\/$/, '');
    if (!isValidPath(path) || isAtOrBelow(path, SYSTEM))
      throw badArguments(`give the path of a znode outside ${SYSTEM}, such as /kafka/config`);
    const read: ReadTree = async (query) => {
      const page = await call(UNDO_CALLS, 'readTree', query);
      const images = page.images.map((image) => Buffer.from(image, 'base64'));
      for (const image of images) check?.(IMAGE_ROW.decode(image));
      return { ...page, images };
    };
    return {
      locate: (moment) => call(UNDO_CALLS, 'locateTree', { path, ...moment }),
      async *differences(source, zxid) {
        const now = await presentSubtree(read, path);
        const past = await (typeof source === 'number'
          ? pastSubtree(read, { path, zxid: source }, now)
          : subtreeInBackup(source, path));
        for (const difference of treeDifferences(path, { past, now }, zxid)) {
          const writer = new ByteWriter();
          REVERSAL.write(writer, difference.write);
          yield { ...difference, write: Buffer.from(writer.finish()).toString('base64') };
        }
      },
      write: async (writes) => (await call(UNDO_CALLS, 'writeTree', { path, writes })).left,
    };
  },
});

async function subtreeInBackup(backup: UndoBackup, path: string): Promise<Subtree> {
  const tree = (await backup.store({ keeps: (table) => table === TREE_TABLE })).state(treeModule);
  return await presentSubtree(async (query) => treePage(tree, query)!, path);
}
