/** Policies that require TLS, as set-up tools write them. */

export const WITHOUT_TLS = { Bool: { 'aws:SecureTransport': 'false' } };

export function denial(Action: unknown, Resource: unknown, more: object = {}): object {
  return { Effect: 'Deny', Principal: { AWS: '*' }, Action, Resource, Condition: WITHOUT_TLS, ...more };
}

export function policyOf(...Statement: object[]): string {
  return JSON.stringify({ Version: '2012-10-17', Statement });
}
