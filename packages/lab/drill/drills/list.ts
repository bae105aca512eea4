/** All drills by name. */
import { LOSE_ALL, LOSE_TWO, LOSE_TWO_AHEAD, loseTwo } from './disasters.ts';
import { FILL_DISK, FILL_SEPARATE_DISKS } from './disks.ts';
import type { Drill } from './drill.ts';
import { GROW_AND_SHRINK, REPLACE_ALL, replace, UPGRADE } from './members.ts';
import { LOSE_EACH_SITE, LOSE_SITE, LOSE_SITE_OF_TWO } from './sites.ts';

export const DRILLS: Readonly<Record<string, Drill>> = {
  replace: REPLACE_ALL,
  resize: GROW_AND_SHRINK,
  upgrade: UPGRADE,
  'fill-disk': FILL_DISK,
  'fill-separate-disks': FILL_SEPARATE_DISKS,
  'lose-two': LOSE_TWO,
  'lose-two-ahead': LOSE_TWO_AHEAD,
  'lose-all': LOSE_ALL,
  'lose-site': LOSE_SITE,
  'lose-each-site': LOSE_EACH_SITE,
  'lose-site-of-two': LOSE_SITE_OF_TWO,
};

/** Three procedures on one cluster. */
export const SHORT: Drill = {
  async run(site, operator) {
    await replace(site.founders[0], operator);
    await LOSE_ALL.run(site, operator);
    await loseTwo(site, operator, { isSurvivorBehind: true });
  },
};
