/** The list of members as a module of the state, and its commands as bytes in the log. */

import {
  type ByteReader,
  type ByteWriter,
  MalformedBytes,
  readHexId,
  unreachable,
  writeHexId,
} from '@synod/consensus';
import { alarmsModule } from '../alarms/alarms-module.ts';
import { authModule } from '../auth/auth-module.ts';
import { TABLE } from '../backend/backend.ts';
import type { StateModule } from '../state/state-module.ts';
import { readText, readTexts, writeText, writeTexts } from '../state/text-codec.ts';
import type { MemberCommand, MemberResult } from './member-commands.ts';
import { MemberDirectory } from './member-directory.ts';

/** Part of every log: a number keeps its meaning. */
const MEMBER_TAG = {
  publish: 32,
  add: 33,
  remove: 34,
  update: 35,
  promote: 36,
  retire: 37,
  replace: 38,
} as const satisfies Readonly<Record<MemberCommand['kind'], number>>;

/** The cluster version from which all members know how to detect and repair damage. */
export const REPAIR_VERSION = 3;

export const membersModule: StateModule<MemberCommand, MemberResult, MemberDirectory> = {
  name: 'members',
  tables: [{ number: TABLE.members, inNewCluster: 'dropped' }],
  tags: Object.values(MEMBER_TAG),
  newerCommands: { replace: REPAIR_VERSION },
  write: writeMemberCommand,
  read: readMemberCommand,
  mendsMembers: true,
  spaceOf: () => 0,
  changesKeys: () => false,
  open: ({ backend, changes, founders, state }) =>
    new MemberDirectory({
      backend,
      founders,
      changed: () => changes.membersChanged(),
      rights: state(authModule).rights,
      alarms: state(alarmsModule),
    }),
};

function writeMemberCommand(writer: ByteWriter, command: MemberCommand): void {
  writer.u8(MEMBER_TAG[command.kind]);
  writeHexId(writer, command.id);
  switch (command.kind) {
    case 'publish':
      writeText(writer, command.name);
      writeTexts(writer, command.peerUrls);
      writeTexts(writer, command.clientUrls);
      return;
    case 'add':
      writeTexts(writer, command.peerUrls);
      writer.u8(command.isLearner ? 1 : 0);
      writer.varint(command.learnersMax);
      return;
    case 'update':
      writeTexts(writer, command.peerUrls);
      return;
    case 'remove':
    case 'promote':
    case 'retire':
    case 'replace':
      return;
    default:
      unreachable(command);
  }
}

function readMemberCommand(reader: ByteReader, tag: number): MemberCommand {
  switch (tag) {
    case MEMBER_TAG.publish:
      return {
        module: 'members',
        kind: 'publish',
        id: readHexId(reader),
        name: readText(reader),
        peerUrls: readTexts(reader),
        clientUrls: readTexts(reader),
      };
    case MEMBER_TAG.add:
      return {
        module: 'members',
        kind: 'add',
        id: readHexId(reader),
        peerUrls: readTexts(reader),
        isLearner: reader.u8() === 1,
        learnersMax: reader.varint(),
      };
    case MEMBER_TAG.update:
      return { module: 'members', kind: 'update', id: readHexId(reader), peerUrls: readTexts(reader) };
    case MEMBER_TAG.remove:
      return { module: 'members', kind: 'remove', id: readHexId(reader) };
    case MEMBER_TAG.promote:
      return { module: 'members', kind: 'promote', id: readHexId(reader) };
    case MEMBER_TAG.replace:
      return { module: 'members', kind: 'replace', id: readHexId(reader) };
    case MEMBER_TAG.retire:
      return { module: 'members', kind: 'retire', id: readHexId(reader) };
    default:
      throw new MalformedBytes(`a command numbered ${tag}`);
  }
}
