/** The file store (docs/internals/spec/files.md). Its parts are in ../files. */
import { FILE_MUTANTS } from '../files/file-mutants.ts';
import { FileWorld } from '../files/file-world.ts';
import type { WorldKind } from '../run/world-kind.ts';

export const filesWorld: WorldKind = {
  mutants: FILE_MUTANTS,
  faults: [
    'crash',
    'crashAll',
    'pause',
    'slow',
    'cut',
    'clog',
    'network',
    'clockJump',
    'slowDisk',
    'transfer',
  ],
  membersMin: 3,
  open(options, settle) {
    const files = new FileWorld(options, settle);
    return {
      world: files.world,
      run: () => files.run(),
      tally: () => ({
        operations: files.checker.names.written.size,
        events: files.checker.events.arrived,
        backups: files.backups.count,
        ...files.struck,
      }),
    };
  },
};
