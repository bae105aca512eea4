/** Of Amazon STS, Synod has only GetCallerIdentity. Programs ask it for their account, and to check their credentials. */
import { hash } from 'node:crypto';

/** A cluster is one account. */
export const DEFAULT_ACCOUNT = '000000000000';
export const STS_ACTION = 'GetCallerIdentity';
export const STS_NAMESPACE = 'https://sts.amazonaws.com/doc/2011-06-15/';

/** The action, if a request is for STS. @param fields of its query and its form, with `?` or `&` before each */
export function stsActionIn(fields: string): string | undefined {
  const action = /[?&]Action=(\w{1,64})/.exec(fields)?.[1] ?? '';
  return action === STS_ACTION || /[?&]Version=2011-06-15(&|$)/.test(fields) ? action : undefined;
}

export function stsRefusal(action: string): string {
  return `Synod does not implement the action "${action}" of STS, only ${STS_ACTION}. \`synod access-key add USER\` makes credentials. For a role at Amazon, unset AWS_ENDPOINT_URL_STS.`;
}

/** @param user undefined or empty if the cluster checks no signatures */
export function callerIdentity(Account: string, user: string | undefined) {
  if (!user) return { Arn: `arn:aws:iam::${Account}:root`, UserId: Account, Account };
  // It has the form of Amazon's ids, and is the same for all access keys of the user.
  const UserId = `AIDA${hash('sha256', user).slice(0, 17).toUpperCase()}`;
  return { Arn: `arn:aws:iam::${Account}:user/${user}`, UserId, Account };
}
