/** Finds the moment at which a member that starts or catches up first answers a linearizable read. */
import { GrpcChannel } from '../interop/keys/grpc/channel.ts';
import { RANGE } from '../interop/keys/grpc/key-value.ts';
import { encodeFields } from '../interop/keys/grpc/protobuf-fields.ts';
import type { MemberProcess } from './member-process.ts';

const READ_TIMEOUT_MS = 2_000;

/** A read begins every 20 ms, whether or not the earlier ones are answered. So a lost read does not delay the result. */
export async function untilFirstRead(member: MemberProcess, withinMs: number): Promise<void> {
  const request = encodeFields([[1, 'read']]);
  let channel = new GrpcChannel(member);
  let hasRead = false;
  const attempt = (): boolean => {
    if (!channel.isOpen) channel = new GrpcChannel(member);
    void channel.unary(RANGE, request, READ_TIMEOUT_MS).then(({ status }) => (hasRead ||= status === 0));
    return hasRead;
  };
  await member.until('it answers a linearizable read', attempt, withinMs).finally(() => channel.close());
}
