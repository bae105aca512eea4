/** Messages and entries as text, for the explorer's transcripts and the traces of worlds. */
import {
  decodeMembership,
  type Entry,
  type Epoch,
  type MemberId,
  type Membership,
  type PeerMessage,
} from '@synod/consensus';

export interface Wording {
  epochName(epoch: Epoch): string;
  memberName(id: MemberId): string;
  commandName(payload: Uint8Array): string;
}

/** Names every field, so different messages of a core have different texts. */
export function describeMessage(wording: Wording, { kind, ...fields }: PeerMessage): string {
  const describeFields = (object: object): string =>
    Object.entries(object)
      .filter(([, value]) => value !== undefined && value.length !== 0)
      .map(([name, value]) => `${name} ${describe(name, value)}`)
      .join(', ');
  const describe = (name: string, value: unknown): string => {
    if (Array.isArray(value)) return `[${value.map((item) => describe(name, item)).join(', ')}]`;
    if (value instanceof Uint8Array) return `(${value.length} bytes)`;
    if (name === 'membership') return describeMembership(wording, value as Membership);
    if (name === 'entries') {
      const entry = value as Entry;
      return `${entry.index}@${wording.epochName(entry.epoch)} ${describeContent(wording, entry)}`;
    }
    if (typeof value === 'object') return `(${describeFields(value!)})`;
    return /ballot|promised|epoch/.test(name) ? wording.epochName(value as Epoch) : String(value);
  };
  return `${kind}: ${describeFields(fields)}`;
}

export function describeContent(wording: Wording, { kind, payload }: Entry): string {
  if (kind === 'membership') return describeMembership(wording, decodeMembership(payload));
  return kind === 'noop' ? 'no-op' : wording.commandName(payload);
}

export function describeMembership(
  { memberName }: Wording,
  { voters, outgoingVoters, learners, learnersNext }: Membership,
): string {
  const part = (title: string, ids: readonly MemberId[]): string =>
    ids.length === 0 ? '' : `${title} (${ids.map(memberName).join(', ')})`;
  return (
    part('voters', voters) +
    part(', old voters', outgoingVoters) +
    part(' learners', [...learners, ...learnersNext])
  );
}
