/** Handles the events that a simulated member reports. An event that no world can cause is a broken rule. */
import { type Epoch, type ReplicaEvent, unreachable } from '@synod/consensus';
import type { CorruptionEvent, MemberEvent } from '@synod/coordination';
import type { ProtocolUnderTest } from '../checkers/protocol-under-test.ts';
import { RuleBroken } from '../model/rule-broken.ts';

export interface MemberEventListener {
  note(text: string): void;
  /** Called when the states of several members were compared and are equal. */
  compared(): void;
}

/** `member` is the member's name in the trace. @throws RuleBroken */
export function handleMemberEvent(member: string, event: MemberEvent, listener: MemberEventListener): void {
  switch (event.kind) {
    case 'leaderless':
      listener.note(`${member} has had no leader for ${event.leaderlessMs.toFixed(0)} ms`);
      return;
    case 'movingLeader':
      listener.note(`${member} hands over to ${event.to}: ${event.reason}`);
      return;
    case 'gaveWay':
      listener.note(`${member} gives way`);
      return;
    case 'notEnrolled':
      listener.note(`${member} is not enrolled: ${event.trouble}`);
      return;
    case 'malformedCall':
      throw new RuleBroken('V4', `${member} cannot read a call: ${event.detail}`);
    case 'autoCompacted':
      throw new RuleBroken('V4', `${member} compacts by itself without being configured to`);
    case 'peerTooOld':
      throw new RuleBroken('S9', `${member} considers ${event.peer} an older release`);
    case 'peerReleaseUnknown':
      listener.note(`${member} does not know the release of ${event.peer}`);
      return;
    case 'outOfSpace':
      throw new RuleBroken('V4', `${member} reports its quota reached without having one`);
    case 'corruption':
      handleCorruptionEvent(member, event.event, listener);
      return;
    case 'commitFailed':
      throw new RuleBroken('S10', `${member} cannot commit its state: ${event.detail}`);
    default:
      unreachable(event);
  }
}

export function describeRole(
  { role, epoch, leader }: Extract<ReplicaEvent, { kind: 'roleChanged' }>,
  protocol: ProtocolUnderTest,
): string {
  return `is ${role}: epoch ${protocol.epochName(epoch as Epoch)}, leader ${leader ?? 'unknown'}`;
}

/** Worlds do not corrupt stores, so a difference is a bug of the check or of the state machine. */
function handleCorruptionEvent(member: string, event: CorruptionEvent, listener: MemberEventListener): void {
  switch (event.kind) {
    case 'hashesDiffer':
    case 'aheadOfLeader':
    case 'ownHashChanged':
    case 'differsFromParent':
      throw new RuleBroken('S1', `${member} ${JSON.stringify(event)}`);
    case 'hashesEqual':
      if (event.compared > 1) listener.compared();
      return;
    case 'notCompared':
    case 'checkFailed':
      return;
    default:
      unreachable(event);
  }
}
