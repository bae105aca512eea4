/**
 * The records of ZooKeeper's client protocol, with their fields in the order of the wire. Fields have the protocol's names, but for
 * those of stats and access lists: these are named as in the replicated state, whose values are written as they are.
 */
import type { ImportedZnode } from '@synod/coordination/tree/tree-commands.ts';
import type { Acl, AclEntry, ZnodeStat } from '@synod/coordination/tree/znode.ts';
import {
  boolean,
  buffer,
  type Format,
  int,
  type JuteWriter,
  long,
  nullableText,
  nullableVector,
  record,
  sessionId,
  text,
  textOrNull,
  trailingBoolean,
  type ValueOf,
  vector,
} from './jute.ts';

const ACL_ENTRY: Format<AclEntry> = record({ permissions: int, scheme: textOrNull, id: textOrNull });

export const STAT: Format<ZnodeStat> = record(
  {
    czxid: long,
    mzxid: long,
    ctimeMs: long,
    mtimeMs: long,
    version: int,
    cversion: int,
    aversion: int,
    ephemeralOwner: sessionId,
    dataLength: int,
    childCount: int,
    pzxid: long,
  },
  { write: writeStat },
);

function writeStat(writer: JuteWriter, stat: ZnodeStat): void {
  writer.long(stat.czxid);
  writer.long(stat.mzxid);
  writer.long(stat.ctimeMs);
  writer.long(stat.mtimeMs);
  writer.int(stat.version);
  writer.int(stat.cversion);
  writer.int(stat.aversion);
  sessionId.write(writer, stat.ephemeralOwner);
  writer.int(stat.dataLength);
  writer.int(stat.childCount);
  writer.long(stat.pzxid);
}

export const CONNECT_REQUEST = record({
  protocolVersion: int,
  lastZxidSeen: long,
  timeOut: int,
  sessionId: sessionId,
  passwd: buffer,
  readOnly: trailingBoolean,
});

export const CONNECT_RESPONSE = record({
  protocolVersion: int,
  timeOut: int,
  sessionId: sessionId,
  passwd: buffer,
  /** Present if the request had it. */
  readOnly: trailingBoolean,
});

export type ConnectRequest = ValueOf<typeof CONNECT_REQUEST>;

export const REQUEST_HEADER = record(
  { xid: int, type: int },
  { read: (reader) => ({ xid: reader.int(), type: reader.int() }) },
);
export const REPLY_HEADER = record(
  { xid: int, zxid: long, err: int },
  {
    write(writer, { xid, zxid, err }) {
      writer.int(xid);
      writer.long(zxid);
      writer.int(err);
    },
  },
);
export const WATCHER_EVENT = record({ type: int, state: int, path: text });

const ACL_LIST: Format<Acl | null> = nullableVector(ACL_ENTRY);

const IMPORTED_ZNODE: Format<ImportedZnode> = record({
  data: buffer,
  acl: vector(ACL_ENTRY),
  czxid: long,
  mzxid: long,
  pzxid: long,
  ctimeMs: long,
  mtimeMs: long,
  version: int,
  aversion: int,
  creations: int,
});

const ZNODE_OR_NONE: Format<ImportedZnode | undefined> = {
  read: (reader) => (boolean.read(reader) ? IMPORTED_ZNODE.read(reader) : undefined),
  write(writer, znode) {
    boolean.write(writer, znode !== undefined);
    if (znode !== undefined) IMPORTED_ZNODE.write(writer, znode);
  },
};

/** What a request carries behind its header, by the name of its record. */
export const REQUESTS = {
  path: record({ path: text }),
  watch: record(
    { path: text, watch: boolean },
    { read: (reader) => ({ path: text.read(reader), watch: boolean.read(reader) }) },
  ),
  create: record({ path: text, data: buffer, acl: ACL_LIST, flags: int }),
  createTtl: record({ path: text, data: buffer, acl: ACL_LIST, flags: int, ttl: long }),
  version: record({ path: text, version: int }),
  setData: record(
    { path: text, data: buffer, version: int },
    { read: (reader) => ({ path: text.read(reader), data: reader.buffer(), version: reader.int() }) },
  ),
  setAcl: record({ path: text, acl: ACL_LIST, version: int }),
  sync: record({ path: nullableText }),
  watchKind: record({ path: text, type: int }),
  addWatch: record({ path: text, mode: int }),
  ephemerals: record({ prefixPath: nullableText }),
  setWatches: record({
    relativeZxid: long,
    dataWatches: vector(text),
    existWatches: vector(text),
    childWatches: vector(text),
  }),
  setWatches2: record({
    relativeZxid: long,
    dataWatches: vector(text),
    existWatches: vector(text),
    childWatches: vector(text),
    persistentWatches: vector(text),
    persistentRecursiveWatches: vector(text),
  }),
  auth: record({ type: int, scheme: text, auth: buffer }),
  sasl: record({ token: buffer }),
  importZnode: record({
    path: text,
    znode: ZNODE_OR_NONE,
    source: int,
    sourceZxid: long,
    changesOthers: boolean,
  }),
} as const;

export type SetWatches = ValueOf<typeof REQUESTS.setWatches2>;
export type AuthPacket = ValueOf<typeof REQUESTS.auth>;

/** What a reply carries behind its header. */
export const REPLIES = {
  path: record({ path: text }),
  pathAndStat: record({ path: text, stat: STAT }),
  stat: record({ stat: STAT }),
  data: record(
    { data: buffer, stat: STAT },
    {
      write(writer, { data, stat }) {
        writer.buffer(data);
        writeStat(writer, stat);
      },
    },
  ),
  acl: record({ acl: vector(ACL_ENTRY), stat: STAT }),
  children: record({ children: vector(text) }),
  childrenAndStat: record({ children: vector(text), stat: STAT }),
  sync: record({ path: nullableText }),
  error: record({ err: int }),
  ephemerals: record({ ephemerals: vector(text) }),
  number: record({ totalNumber: int }),
  sasl: record({ token: buffer }),
  clientInfo: record({ clientInfo: vector(record({ authScheme: text, user: text })) }),
} as const;

/** Stands before each operation and each result of a multi, and behind the last. */
export const MULTI_HEADER = record({ type: int, done: boolean, err: int });
