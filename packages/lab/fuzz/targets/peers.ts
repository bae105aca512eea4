/** Targets for what members send each other: handshakes, frames, messages of both protocols, calls and commands. */
import { MalformedBytes } from '@synod/consensus/bytes/malformed.ts';
import { createFeedCodec } from '@synod/consensus/observer/messages.ts';
import { createPaxosCodec } from '@synod/consensus/paxos/codec.ts';
import { createRaftCodec } from '@synod/consensus/raft/codec.ts';
import { decodeForward, encodeForward, hopsOf } from '@synod/consensus/replica/proposal-queue.ts';
import { decodeEnvelope, encodeEnvelope } from '@synod/consensus/replica/proposals.ts';
import { decodeSnapshotMessage, encodeSnapshotMessage } from '@synod/consensus/replica/snapshot-messages.ts';
import { MESSAGES as FEED_MESSAGES } from '@synod/consensus/test/observer/sample-messages.ts';
import { MESSAGES as PAXOS_MESSAGES } from '@synod/consensus/test/paxos/sample-messages.ts';
import { MESSAGES as RAFT_MESSAGES } from '@synod/consensus/test/raft/sample-messages.ts';
import * as renewals from '@synod/coordination/catalogue/check-renewal.ts';
import { CHANGE_CODECS } from '@synod/coordination/files/state/change-codecs.ts';
import {
  decodeCaller,
  decodeCommandsOf,
  encodeCommandsOf,
} from '@synod/coordination/machine/command-codec.ts';
import { SHIPPED_MODULES, type StateModules } from '@synod/coordination/machine/registry.ts';
import * as hashes from '@synod/coordination/service/corruption-checks/keyspace-hash-calls.ts';
import { decodeLeaderMessage, encodeLeaderMessage } from '@synod/coordination/service/leader-message.ts';
import { decodeSessions, encodeSessions } from '@synod/coordination/service/leader-sessions.ts';
import * as leases from '@synod/coordination/service/lease-answers.ts';
import * as observers from '@synod/coordination/service/observers/sighting.ts';
import { rowOf } from '@synod/coordination/state/field-codec.ts';
import { decodeClusterFacts, encodeClusterFacts } from '../../../runtime/src/transport/cluster-question.ts';
import {
  frameHead,
  type PeerFrame,
  PeerFrameReader,
  takeFrames,
} from '../../../runtime/src/transport/frames.ts';
import {
  decodeAnswer,
  decodeHello,
  encodeAnswer,
  encodeHello,
} from '../../../runtime/src/transport/handshake.ts';
import { decodeIntroduction, encodeIntroduction } from '../../../runtime/src/transport/introduction.ts';
import { byFirstByte, type FuzzTarget, type FuzzTargets, roundTrip, sameInPieces } from '../fuzz-target.ts';
import { codecTarget, grownSamples } from '../grown-samples.ts';

const ID = '00000000000000a1';
const URLS = ['http://127.0.0.1:2380', 'unix:///run/peer'];
const MEMBERS = [{ id: ID, name: 'a', peerUrls: URLS }];
const PAYLOAD = Buffer.from('payload');

export const PEER_TARGETS: FuzzTargets = {
  'peer-handshake': {
    ...byFirstByte([
      {
        samples: [encodeHello({ kind: 'bulk', clusterId: ID, from: ID, to: ID, life: 7 })],
        check: decodeHello,
      },
      { samples: [encodeAnswer({ kind: 'wrongMember', memberId: ID })], check: decodeAnswer },
      { samples: [encodeIntroduction(URLS)], check: (input) => decodeIntroduction(input).urls[0] },
      {
        samples: [
          encodeClusterFacts({ clusterId: ID, protocol: 'raft', founders: MEMBERS, members: MEMBERS }),
        ],
        check: decodeClusterFacts,
      },
    ]),
    refusal: MalformedBytes,
  },
  'peer-frames': {
    samples: [
      Buffer.concat([frameHead('consensus', [PAYLOAD]), PAYLOAD, frameHead('ping', [PAYLOAD]), PAYLOAD]),
    ],
    check: (input) =>
      sameInPieces(input, (pieces) => {
        const reader = new PeerFrameReader();
        const frames: PeerFrame[] = [];
        const isSound = pieces.every((piece) => takeFrames(reader, piece, (frame) => frames.push(frame)));
        return { frames, isAccepted: isSound && frames.length > 0 };
      }).isAccepted,
  },
  'raft-messages': messageTarget(createRaftCodec(), Object.values(RAFT_MESSAGES)),
  'paxos-messages': messageTarget(createPaxosCodec(), Object.values(PAXOS_MESSAGES)),
  'feed-messages': messageTarget(createFeedCodec(), Object.values(FEED_MESSAGES)),
  'peer-calls': {
    ...byFirstByte([
      codecTarget(decodeSnapshotMessage, encodeSnapshotMessage),
      codecTarget(
        (bytes) => ({ payloads: decodeForward(bytes), hops: hopsOf(bytes) }),
        ({ payloads, hops }) => Buffer.concat(encodeForward(payloads, hops)),
      ),
      codecTarget(decodeEnvelope, encodeEnvelope),
      codecTarget(decodeLeaderMessage, encodeLeaderMessage),
      codecTarget(decodeSessions, encodeSessions),
      codecTarget(renewals.decodeCheckRenewal, renewals.encodeCheckRenewal),
      codecTarget(renewals.decodeCheckRenewalAnswer, renewals.encodeCheckRenewalAnswer),
      codecTarget(hashes.decodeKeyspaceQuestion, hashes.encodeKeyspaceQuestion),
      codecTarget(hashes.decodeKeyspaceAnswer, hashes.encodeKeyspaceAnswer),
      codecTarget(leases.decodeRenewQuestion, leases.encodeRenewQuestion),
      codecTarget(leases.decodeRenewAnswer, leases.encodeRenewAnswer),
      codecTarget(leases.decodeTimeToLiveQuestion, leases.encodeTimeToLiveQuestion),
      { samples: grownSamples(leases.decodeTimeToLiveAnswer), check: leases.decodeTimeToLiveAnswer },
      codecTarget(observers.SIGHTINGS.decode, observers.SIGHTINGS.encode),
      codecTarget(observers.ENROL_REQUEST.decode, observers.ENROL_REQUEST.encode),
    ]),
    refusal: MalformedBytes,
  },
  commands: commandTarget(SHIPPED_MODULES),
  'file-commands': {
    ...byFirstByte(
      CHANGE_CODECS.map(({ input }) => rowOf(1, input)).map((row) => codecTarget(row.decode, row.encode)),
    ),
    refusal: MalformedBytes,
  },
};

function messageTarget<Message>(
  { decode, encode }: { decode(bytes: Uint8Array): Message; encode(message: Message): Uint8Array },
  messages: readonly NoInfer<Message>[],
): FuzzTarget {
  return { samples: messages.map(encode), refusal: MalformedBytes, check: roundTrip(decode, encode) };
}

function commandTarget(modules: StateModules): FuzzTarget {
  const decode = (bytes: Uint8Array) => ({
    caller: decodeCaller(bytes),
    commands: decodeCommandsOf(modules, bytes),
  });
  // A list with a caller, and for each tag a list of one command without a caller.
  const prefixes = [[2], ...modules.list.flatMap(({ tags }) => tags.map((tag) => [1, 1, tag]))];
  return {
    samples: prefixes.flatMap((prefix) => grownSamples(decode, prefix)),
    refusal: MalformedBytes,
    check: roundTrip(decode, ({ commands, caller }) => encodeCommandsOf(modules, commands, caller)),
  };
}
