/** All drills by name. */

import { CERTIFICATES } from './certificates.ts';
import { COPY } from './copy.ts';
import { LOSE_ALL, LOSE_TWO, LOSE_TWO_AHEAD, loseTwo } from './disasters.ts';
import { FILL_DISK, FILL_SEPARATE_DISKS } from './disks.ts';
import type { Drill } from './drill.ts';
import {
  init,
  MANAGED_LOSE_ALL,
  MANAGED_LOSE_SITE,
  MANAGED_LOSE_TWO,
  MANAGED_REPLACE,
  MANAGED_RESIZE,
  MANAGED_UPGRADE,
} from './managed.ts';
import { GROW_AND_SHRINK, REPLACE_ALL, replace, UPGRADE } from './members.ts';
import { MISTAKE } from './mistake.ts';
import { POSTGRES_IMPORT } from './postgres-import.ts';
import { POSTGRES_UPGRADE } from './postgres-upgrade.ts';
import { SCALE } from './scale.ts';
import { SETTINGS } from './settings.ts';
import { LOSE_EACH_SITE, LOSE_SITE, LOSE_SITE_OF_TWO } from './sites.ts';
import { STOLEN_DISK } from './stolen-disk.ts';
import { BAD_RELEASE, WAY_BACK, WAY_BACK_SHORT } from './way-back.ts';

export const DRILLS: Readonly<Record<string, Drill>> = {
  replace: REPLACE_ALL,
  resize: GROW_AND_SHRINK,
  scale: SCALE,
  upgrade: UPGRADE,
  'fill-disk': FILL_DISK,
  'fill-separate-disks': FILL_SEPARATE_DISKS,
  'lose-two': LOSE_TWO,
  'lose-two-ahead': LOSE_TWO_AHEAD,
  'lose-all': LOSE_ALL,
  'lose-site': LOSE_SITE,
  'lose-each-site': LOSE_EACH_SITE,
  'lose-site-of-two': LOSE_SITE_OF_TWO,
  'managed-replace': MANAGED_REPLACE,
  'managed-resize': MANAGED_RESIZE,
  'managed-upgrade': MANAGED_UPGRADE,
  'managed-fill-disk': { ...FILL_DISK, init },
  'managed-lose-two': MANAGED_LOSE_TWO,
  'managed-lose-all': MANAGED_LOSE_ALL,
  'managed-lose-site': MANAGED_LOSE_SITE,
  'way-back': WAY_BACK,
  'way-back-short': WAY_BACK_SHORT,
  'bad-release': BAD_RELEASE,
  mistake: MISTAKE,
  'postgres-import': POSTGRES_IMPORT,
  'postgres-upgrade': POSTGRES_UPGRADE,
  settings: SETTINGS,
  certificates: CERTIFICATES,
  'stolen-disk': STOLEN_DISK,
  copy: COPY,
};

/** Three procedures on one cluster. */
export const SHORT: Drill = {
  async run(site, operator) {
    await replace(site.founders[0], operator);
    await LOSE_ALL.run(site, operator);
    await loseTwo(site, operator, { isSurvivorBehind: true });
  },
};
