/** The numbers of requests, and the short names that the commands `cons` and `stat` print for them. */

export const OPCODE = {
  closeSession: -11,
  create: 1,
  delete: 2,
  exists: 3,
  getData: 4,
  setData: 5,
  getAcl: 6,
  setAcl: 7,
  getChildren: 8,
  sync: 9,
  ping: 11,
  getChildren2: 12,
  check: 13,
  multi: 14,
  create2: 15,
  reconfig: 16,
  checkWatches: 17,
  removeWatches: 18,
  createContainer: 19,
  /** Made by servers. A client that sends it is disconnected. */
  deleteContainer: 20,
  createTtl: 21,
  multiRead: 22,
  auth: 100,
  setWatches: 101,
  sasl: 102,
  getEphemerals: 103,
  getAllChildrenNumber: 104,
  setWatches2: 105,
  addWatch: 106,
  whoAmI: 107,
  /** Synod's own, far from the numbers of ZooKeeper and ClickHouse Keeper. */
  importZnode: 21_000,
} as const;

const SHORT_NAMES: Readonly<Record<number, string>> = {
  [OPCODE.closeSession]: 'CLOS',
  [OPCODE.create]: 'CREA',
  [OPCODE.create2]: 'CREA',
  [OPCODE.delete]: 'DELE',
  [OPCODE.exists]: 'EXIS',
  [OPCODE.getData]: 'GETD',
  [OPCODE.setData]: 'SETD',
  [OPCODE.getAcl]: 'GETA',
  [OPCODE.setAcl]: 'SETA',
  [OPCODE.getChildren]: 'GETC',
  [OPCODE.getChildren2]: 'GETC',
  [OPCODE.sync]: 'SYNC',
  [OPCODE.ping]: 'PING',
  [OPCODE.multi]: 'MULT',
  [OPCODE.multiRead]: 'MLTR',
  [OPCODE.reconfig]: 'RECO',
  [OPCODE.checkWatches]: 'CHKW',
  [OPCODE.removeWatches]: 'REMW',
  [OPCODE.setWatches]: 'SETW',
  [OPCODE.setWatches2]: 'STW2',
  [OPCODE.addWatch]: 'ADDW',
  [OPCODE.getEphemerals]: 'GETE',
  [OPCODE.getAllChildrenNumber]: 'GETACN',
  [OPCODE.whoAmI]: 'HOMI',
};

export function shortName(opcode: number): string {
  return SHORT_NAMES[opcode] ?? 'NA';
}
