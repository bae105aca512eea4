/** Calls an action of another part of the member in the visitor's name. That part checks the visitor's rights. */
import { STATUS } from '@synod/network/grpc/status.ts';
import { OwnCallError, type OwnCalls } from '../own-calls.ts';
import type { PageCall } from './page-call.ts';
import { PageRefusal } from './page-refusal.ts';

export type OwnAction = <Answer>(call: PageCall, action: string, input?: object) => Promise<Answer>;

export function actionsOf(calls: OwnCalls, service: string): OwnAction {
  return async <Answer>({ visitor }: PageCall, action: string, input = {}) => {
    try {
      return (await calls.call({ service, action, input, caller: visitor.caller })) as Answer;
    } catch (error) {
      if (!(error instanceof OwnCallError)) throw error;
      if (error.status === STATUS.permissionDenied) throw new PageRefusal(403, error.message);
      throw new PageRefusal(error.status === STATUS.unavailable ? 503 : 400, error.message);
    }
  };
}
