/** What `--dashboard-allow` lets visitors do besides reading. */
import type { Host } from '../host.ts';
import type { DashboardAction } from '../member-config.ts';
import type { PageCall } from './page-call.ts';
import { PageRefusal } from './page-refusal.ts';

export function requireAllowed(host: Host, action: DashboardAction): void {
  if (!host.config.dashboard?.allowed.includes(action))
    throw new PageRefusal(
      403,
      `This dashboard does not allow that. Start the member with --dashboard-allow=${action}.`,
    );
}

export interface PageHandler<Answer = unknown> {
  (call: PageCall): Answer;
  /** Only a call that changes data has it. @throws PageRefusal */
  readonly targetOf?: (call: PageCall) => object;
}

export function asEdit<Answer>(
  targetOf: (call: PageCall) => object,
  answer: (call: PageCall) => Answer,
): PageHandler<Answer> {
  return Object.assign(answer, { targetOf });
}

/**
 * Makes calls that change data. They need `edit`, and the member logs who made them.
 * @param subject the request's fields that the log names
 */
export function editsOf(host: Host, ...subject: readonly string[]) {
  const targetOf = ({ fields }: PageCall) =>
    Object.fromEntries(subject.map((name) => [name, fields.text(name)]));
  return <Answer>(what: string, change: (call: PageCall) => Promise<Answer>) =>
    asEdit(targetOf, async (call: PageCall): Promise<Answer> => {
      requireAllowed(host, 'edit');
      const user = call.visitor.caller?.name ?? '';
      const named = targetOf(call);
      const answer = await change(call);
      host.log.info(`${what} in the dashboard`, { user, ...named });
      return answer;
    });
}
