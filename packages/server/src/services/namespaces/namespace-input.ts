/** Checks what the calls behind `synod namespace` are given. All throw OwnCallError. */

import { COPIES } from '@synod/coordination';
import { STATUS } from '@synod/network/grpc/status.ts';
import { fieldIn, type OwnCall, OwnCallError, textIn } from '../../host/own-calls.ts';
import { NAME_RULE, PASSWORD_BYTES_MAX, PORT_MAX, QUOTA_BYTES_MIN } from './limits.ts';
import type { NamespaceProtocols } from './protocols.ts';

export function invalid(message: string): OwnCallError {
  return new OwnCallError(STATUS.invalidArgument, message);
}

export function nameIn(call: OwnCall): string {
  const name = textIn(call, 'name');
  if (NAME_RULE.test(name)) return name;
  throw invalid(
    'the name of a namespace has up to 40 lower-case letters, digits and inner hyphens, and begins with a letter',
  );
}

export function protocolIn(call: OwnCall, protocols: NamespaceProtocols): string {
  const protocol = fieldIn(call, 'protocol') ?? [...protocols.keys()][0];
  if (typeof protocol === 'string' && protocols.has(protocol)) return protocol;
  throw invalid(`the protocols of a namespace are ${[...protocols.keys()].join(', ')}`);
}

/** Each is undefined if it is not given. */
export function settingsIn(call: OwnCall) {
  return {
    port: countIn(call, 'port', `a port is from 1 to ${PORT_MAX}`, (port) => port >= 1 && port <= PORT_MAX),
    copies: countIn(call, 'copies', `a namespace has ${COPIES.join(' or ')} copies`, (copies) =>
      [0, ...COPIES].includes(copies),
    ),
    quotaBytes: countIn(
      call,
      'quotaBytes',
      `a quota has at least ${QUOTA_BYTES_MIN} bytes; 0 means that of the cluster`,
      (bytes) => bytes === 0 || bytes >= QUOTA_BYTES_MIN,
    ),
    requestsPerSecondMax: countIn(
      call,
      'requestsPerSecondMax',
      'a rate is a number of requests a second; 0 means no limit',
    ),
  };
}

export function passwordIn(call: OwnCall): string | undefined {
  if (fieldIn(call, 'password') === undefined) return undefined;
  const password = textIn(call, 'password');
  if (password !== '' && Buffer.byteLength(password) <= PASSWORD_BYTES_MAX) return password;
  throw invalid(`a password has from 1 to ${PASSWORD_BYTES_MAX} bytes`);
}

export function countIn(
  call: OwnCall,
  field: string,
  rule: string,
  isAllowed = (_: number): boolean => true,
): number | undefined {
  const value = fieldIn(call, field);
  if (value === undefined) return undefined;
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0 && isAllowed(value))
    return value;
  throw invalid(rule);
}
