/** Preloaded into a member. A write never ends once the directory HANG_DIRECTORY has a file `store` or `journal`. */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { LmdbEnvironment } from '../../src/engine/storage/lmdb-environment.ts';

const hangs = (what: string): boolean => fs.existsSync(join(process.env['HANG_DIRECTORY']!, what));

const { write } = LmdbEnvironment.prototype;
LmdbEnvironment.prototype.write = function (writes) {
  return hangs('store') ? new Promise(() => {}) : write.call(this, writes);
};

const { fdatasync } = fs;
Object.assign(fs, {
  fdatasync: (...given: Parameters<typeof fdatasync>) => hangs('journal') || fdatasync(...given),
});
syncBuiltinESMExports();
