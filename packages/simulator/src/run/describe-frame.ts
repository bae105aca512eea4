/** Decodes what one member sends to another, for a trace that somebody reads. */
import { decodeEnvelope, type Lane, MalformedBytes, type MessageCodec, unreachable } from '@synod/consensus';
import { createFeedCodec } from '@synod/consensus/observer/messages.ts';
import { decodeForward } from '@synod/consensus/replica/proposal-queue.ts';
import { decodeSnapshotMessage } from '@synod/consensus/replica/snapshot-messages.ts';
import { decodeCommandsOf, type StateModules } from '@synod/coordination';
import { decodeCall, METHOD } from '@synod/coordination/service/peer-calls.ts';
import type { ProtocolUnderTest } from '../checkers/protocol-under-test.ts';
import { describeMessage, type Wording } from '../world/describe-message.ts';
import type { DescribeFrame } from '../world/network.ts';

const METHOD_NAMES = new Map<number, string>(Object.entries(METHOD).map(([name, method]) => [method, name]));

/** Leaves the ids of members as they are. */
export function frameDescriber(protocol: ProtocolUnderTest, modules: StateModules): DescribeFrame {
  const [coreCodec, feedCodec] = [protocol.createCodec(), createFeedCodec()];
  const wording: Wording = {
    epochName: protocol.epochName,
    memberName: String,
    commandName: (payload) =>
      unlessMalformed(payload, () => {
        const { member, sequence, body } = decodeEnvelope(payload);
        const commands = decodeCommandsOf(modules, body).map(({ module, kind }) => `${module}.${kind}`);
        return `${commands.join('+')} of ${member}#${sequence}`;
      }),
  };
  const describe = (lane: Lane, bytes: Uint8Array, codec: MessageCodec): string => {
    switch (lane) {
      case 'consensus':
        return describeMessage(wording, codec.decode(bytes));
      case 'feed':
        return describeMessage(wording, feedCodec.decode(bytes));
      case 'forward':
        return `forward: [${decodeForward(bytes).map(wording.commandName).join(', ')}]`;
      case 'snapshot': {
        const message = decodeSnapshotMessage(bytes);
        const isInstall = message.kind === 'offer' && message.install.length > 0;
        const shown = isInstall ? { ...message, install: codec.decode(message.install) } : message;
        return `snapshot ${describeMessage(wording, shown)}`;
      }
      case 'call': {
        const { isAnswer, number, method } = decodeCall(bytes);
        const name = METHOD_NAMES.get(method) ?? `method ${method}`;
        return number === 0 ? `tells ${name}` : `${isAnswer ? 'answers' : 'asks'} ${name}: call ${number}`;
      }
      default:
        return unreachable(lane);
    }
  };
  return (lane, bytes, isToObserver) =>
    unlessMalformed(bytes, () => describe(lane, bytes, isToObserver ? feedCodec : coreCodec));
}

/** A planted bug may send any bytes, and its trace must go on. */
function unlessMalformed(bytes: Uint8Array, describe: () => string): string {
  try {
    return describe();
  } catch (error) {
    if (!(error instanceof MalformedBytes)) throw error;
    return `${bytes.length} unreadable bytes (${error.message})`;
  }
}
