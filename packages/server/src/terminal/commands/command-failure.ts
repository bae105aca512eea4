/** Why a client command failed: one line for standard error, and an exit code. */
import type { CallFailure } from '@synod/client/call-failure.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { EXIT_BAD_ARGUMENTS } from '../process/exit-codes.ts';

export class CommandFailure extends Error {
  override readonly name = 'CommandFailure';
  readonly exitCode: number;

  constructor(exitCode: number, text: string) {
    super(text);
    this.exitCode = exitCode;
  }
}

export function badArguments(text: string): CommandFailure {
  return new CommandFailure(EXIT_BAD_ARGUMENTS, text);
}

/** The server's message, with a remedy where the message has none. */
export function callFailureText({ status }: CallFailure): string {
  switch (status.code) {
    case STATUS.deadlineExceeded:
      return `${status.text}: no answer in time. Has the cluster a leader? If it has, the network may be slow: raise --command-timeout.`;
    case STATUS.unimplemented:
      return `this server does not serve that: ${status.text}`;
    default:
      return status.text.endsWith('no password user')
        ? `${status.text}. If the password is from a credentials file, that file was revoked: load a new file.`
        : status.text;
  }
}
