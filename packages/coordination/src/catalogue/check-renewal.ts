/**
 * What a client says about a check with a TTL, as the member that it asks passes it on to the leader. The leader's clock takes the renewal,
 * and only a changed status needs an entry in the log.
 */

import { ByteReader, ByteWriter, MalformedBytes } from '@synod/consensus';
import { type FieldCodec, fieldsOf } from '@synod/consensus/bytes/fields.ts';
import type { CheckStatus } from '../sessions/node-checks.ts';
import { TEXT } from '../state/field-codec.ts';
import { CHECK_STATUS } from './catalogue-records.ts';

export interface CheckRenewal {
  readonly node: string;
  readonly id: string;
  readonly status: CheckStatus;
}

/** `renewed`: the TTL has started again. `reportNeeded`: it has, but the status must be reported to the log as well. */
export type CheckRenewalAnswer = 'renewed' | 'reportNeeded';

const RENEWAL: FieldCodec<CheckRenewal> = fieldsOf<CheckRenewal>({
  node: TEXT,
  id: TEXT,
  status: CHECK_STATUS,
});
const ANSWERS: readonly CheckRenewalAnswer[] = ['renewed', 'reportNeeded'];

export function encodeCheckRenewal(renewal: CheckRenewal): Uint8Array {
  const writer = new ByteWriter();
  RENEWAL.write(writer, renewal);
  return writer.finish();
}

/** @throws MalformedBytes */
export function decodeCheckRenewal(bytes: Uint8Array): CheckRenewal {
  return RENEWAL.read(new ByteReader(bytes));
}

export function encodeCheckRenewalAnswer(answer: CheckRenewalAnswer): Uint8Array {
  return Uint8Array.of(ANSWERS.indexOf(answer));
}

/** @throws MalformedBytes */
export function decodeCheckRenewalAnswer(bytes: Uint8Array): CheckRenewalAnswer {
  const answer = ANSWERS[bytes[0] ?? ANSWERS.length];
  if (answer === undefined) throw new MalformedBytes('an unknown answer about a check');
  return answer;
}
