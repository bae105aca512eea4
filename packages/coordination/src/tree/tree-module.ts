/** The tree as a module of the state, and its commands as bytes in the log. */

import {
  type ByteReader,
  type ByteWriter,
  MalformedBytes,
  readHexId,
  unreachable,
  writeHexId,
} from '@synod/consensus';
import { COUNT, type FieldCodec, FLAG, fieldsOf, LATIN1, optional } from '@synod/consensus/bytes/fields.ts';
import type { StateModule } from '../state/state-module.ts';
import { versionsModule } from '../versions/versions-module.ts';
import { readAcl, readIdentities, SASL_SINCE, writeAcl, writeIdentities } from './access-lists.ts';
import { Tree } from './tree.ts';
import {
  type ImportedZnode,
  singleWrite,
  type TreeCommand,
  type TreeResult,
  type WriteOrigin,
  type ZnodeImport,
  type ZnodeLifetime,
  type ZnodeOperation,
} from './tree-commands.ts';
import { HISTORY_TABLE } from './tree-history.ts';
import { TREE_TABLE, treeRowOfNewCluster } from './tree-rows.ts';
import { zkSessionId } from './znode.ts';

/** The space that a znode takes in the store besides its texts and data. */
export const ZNODE_BYTES = 96;

/** Part of every log: a number keeps its meaning. */
const TREE_TAG = {
  write: 112,
  multi: 113,
  createSession: 114,
  attachSession: 115,
  closeSession: 116,
  expireSession: 117,
  announceClock: 118,
  reap: 119,
  import: 120,
} as const satisfies Readonly<Record<TreeCommand['kind'], number>>;

export const treeModule: StateModule<TreeCommand, TreeResult, Tree> = {
  name: 'tree',
  tables: [
    { number: TREE_TABLE, inNewCluster: treeRowOfNewCluster },
    { number: HISTORY_TABLE, inNewCluster: 'dropped' },
  ],
  tags: Object.values(TREE_TAG),
  since: 2,
  newerCommands: { import: 4 },
  revisedIn: SASL_SINCE,
  sharesEntries: true,
  write: writeTreeCommand,
  read: readTreeCommand,
  spaceOf: spaceOfTreeCommand,
  // Sessions go on, so that clients can still read.
  changesKeys: ({ kind }) => kind === 'write' || kind === 'multi' || kind === 'import',
  open: ({ backend, state }) => new Tree(backend, state(versionsModule)),
};

function spaceOfTreeCommand(command: TreeCommand): number {
  switch (command.kind) {
    case 'write':
      return spaceOfOperation(command.operation);
    case 'multi':
      return command.operations.reduce((sum, operation) => sum + spaceOfOperation(operation), 0);
    case 'import': {
      const { path, znode } = command.change;
      return znode === undefined ? 0 : path.length + (znode.data?.length ?? 0) + ZNODE_BYTES;
    }
    default:
      // Sessions count nothing, because a client needs one to delete znodes from a full store.
      return 0;
  }
}

function spaceOfOperation(operation: ZnodeOperation): number {
  if (operation.kind !== 'create' && operation.kind !== 'setData') return 0;
  return operation.path.length + (operation.data?.length ?? 0) + ZNODE_BYTES;
}

function writeTreeCommand(writer: ByteWriter, command: TreeCommand): void {
  writer.u8(TREE_TAG[command.kind]);
  switch (command.kind) {
    case 'write':
      writeOrigin(writer, command);
      writeOperation(writer, command.operation);
      return;
    case 'multi':
      writeOrigin(writer, command);
      writer.varint(command.operations.length);
      for (const operation of command.operations) writeOperation(writer, operation);
      return;
    case 'import':
      writeOrigin(writer, command);
      IMPORT.write(writer, command.change);
      return;
    case 'createSession':
    case 'attachSession':
      writeHexId(writer, command.session);
      writer.latin1(command.password);
      writer.varint(command.timeoutMs);
      return;
    case 'closeSession':
      writeHexId(writer, command.session);
      writer.varint(command.attachment);
      return;
    case 'expireSession':
      writeHexId(writer, command.session);
      writer.varint(command.attachment);
      writer.varint(command.epoch);
      return;
    case 'announceClock':
      writer.varint(command.epoch);
      return;
    case 'reap':
      writer.varint(command.znodes.length);
      for (const { path, mzxid, pzxid } of command.znodes) {
        writer.latin1(path);
        writer.varint(mzxid);
        writer.varint(pzxid);
      }
      return;
    default:
      unreachable(command);
  }
}

function readTreeCommand(reader: ByteReader, tag: number): TreeCommand {
  const module = 'tree';
  switch (tag) {
    case TREE_TAG.write:
      return singleWrite(readOrigin(reader), readOperation(reader));
    case TREE_TAG.multi:
      return { module, kind: 'multi', ...readOrigin(reader), operations: readMany(reader, readOperation) };
    case TREE_TAG.import:
      return { module, kind: 'import', ...readOrigin(reader), change: IMPORT.read(reader) };
    case TREE_TAG.createSession:
    case TREE_TAG.attachSession: {
      const kind = tag === TREE_TAG.createSession ? 'createSession' : 'attachSession';
      const session = zkSessionId(readHexId(reader));
      return { module, kind, session, password: reader.latin1(), timeoutMs: reader.varint() };
    }
    case TREE_TAG.closeSession: {
      const session = zkSessionId(readHexId(reader));
      return { module, kind: 'closeSession', session, attachment: reader.varint() };
    }
    case TREE_TAG.expireSession: {
      const session = zkSessionId(readHexId(reader));
      const attachment = reader.varint();
      return { module, kind: 'expireSession', session, attachment, epoch: reader.varint() };
    }
    case TREE_TAG.announceClock:
      return { module, kind: 'announceClock', epoch: reader.varint() };
    case TREE_TAG.reap: {
      const znodes = readMany(reader, () => ({
        path: reader.latin1(),
        mzxid: reader.varint(),
        pzxid: reader.varint(),
      }));
      return { module, kind: 'reap', znodes };
    }
    default:
      throw new MalformedBytes(`a command numbered ${tag}`);
  }
}

function readMany<Item>(reader: ByteReader, read: (reader: ByteReader) => Item): Item[] {
  const items: Item[] = [];
  for (let left = reader.varint(); left > 0; left--) items.push(read(reader));
  return items;
}

function writeOrigin(writer: ByteWriter, origin: WriteOrigin): void {
  writeHexId(writer, origin.session);
  writer.varint(origin.attachment);
  writer.varint(origin.timeMs);
  writer.u8(origin.enforcesQuotas ? 1 : 0);
  writeIdentities(writer, origin.identities);
}

function readOrigin(reader: ByteReader): WriteOrigin {
  return {
    session: zkSessionId(readHexId(reader)),
    attachment: reader.varint(),
    timeMs: reader.varint(),
    enforcesQuotas: reader.u8() === 1,
    identities: readIdentities(reader),
  };
}

/** Part of every log, as the tags. */
const OPERATION = { create: 0, delete: 1, setData: 2, setAcl: 3, check: 4 } as const satisfies Readonly<
  Record<ZnodeOperation['kind'], number>
>;

function writeOperation(writer: ByteWriter, operation: ZnodeOperation): void {
  writer.u8(OPERATION[operation.kind]);
  writer.latin1(operation.path);
  switch (operation.kind) {
    case 'create':
      writeLifetime(writer, operation.lifetime);
      writer.u8(operation.isSequential ? 1 : 0);
      writeAcl(writer, operation.acl);
      writeData(writer, operation.data);
      return;
    case 'setData':
      writer.varint(operation.version >>> 0);
      writeData(writer, operation.data);
      return;
    case 'setAcl':
      writer.varint(operation.version >>> 0);
      writeAcl(writer, operation.acl);
      return;
    case 'delete':
    case 'check':
      writer.varint(operation.version >>> 0);
      return;
    default:
      unreachable(operation);
  }
}

function readOperation(reader: ByteReader): ZnodeOperation {
  const number = reader.u8();
  const path = reader.latin1();
  switch (number) {
    case OPERATION.create: {
      const lifetime = readLifetime(reader);
      const isSequential = reader.u8() === 1;
      const acl = readAcl(reader);
      return { kind: 'create', path, lifetime, isSequential, acl, data: readData(reader) };
    }
    case OPERATION.setData:
      return { kind: 'setData', path, version: reader.varint() | 0, data: readData(reader) };
    case OPERATION.setAcl:
      return { kind: 'setAcl', path, version: reader.varint() | 0, acl: readAcl(reader) };
    case OPERATION.delete:
      return { kind: 'delete', path, version: reader.varint() | 0 };
    case OPERATION.check:
      return { kind: 'check', path, version: reader.varint() | 0 };
    default:
      throw new MalformedBytes(`an operation on znodes numbered ${number}`);
  }
}

const INT: FieldCodec<number> = {
  write: (writer, value) => writer.varint(value >>> 0),
  read: (reader) => reader.varint() | 0,
};

const IMPORT = fieldsOf<ZnodeImport>({
  path: LATIN1,
  znode: optional(
    fieldsOf<ImportedZnode>({
      czxid: COUNT,
      mzxid: COUNT,
      pzxid: COUNT,
      ctimeMs: COUNT,
      mtimeMs: COUNT,
      version: INT,
      aversion: INT,
      creations: INT,
      acl: { write: writeAcl, read: readAcl },
      data: { write: writeData, read: readData },
    }),
  ),
  source: INT,
  sourceZxid: COUNT,
  changesOthers: FLAG,
});

const LIFETIMES = ['persistent', 'ephemeral', 'container', 'ttl'] as const;

function writeLifetime(writer: ByteWriter, lifetime: ZnodeLifetime): void {
  writer.u8(LIFETIMES.indexOf(lifetime.kind));
  if (lifetime.kind === 'ttl') writer.varint(lifetime.ttlMs);
}

function readLifetime(reader: ByteReader): ZnodeLifetime {
  const number = reader.u8();
  const kind = LIFETIMES[number];
  if (kind === undefined) throw new MalformedBytes(`a znode of the lifetime ${number}`);
  return kind === 'ttl' ? { kind, ttlMs: reader.varint() } : { kind };
}

function writeData(writer: ByteWriter, data: Uint8Array | null): void {
  writer.varint(data === null ? 0 : data.length + 1);
  if (data !== null) writer.raw(data);
}

function readData(reader: ByteReader): Uint8Array | null {
  const code = reader.varint();
  return code === 0 ? null : reader.raw(code - 1);
}
