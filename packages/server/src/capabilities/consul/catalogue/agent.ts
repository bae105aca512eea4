/** What a member does for the catalogue besides answering clients: it registers itself, and runs its share of the health checks. */
import type { ConsulMember } from '../calls/consul-member.ts';
import { CheckRunner } from '../checks/check-runner.ts';
import { GuardedDialer } from '../checks/guarded-dialer.ts';
import type { TargetRules } from '../checks/target-rules.ts';
import { OwnNode } from './own-node.ts';

export class Agent {
  private readonly node: OwnNode;
  private readonly runsChecks: boolean;
  readonly checks: CheckRunner;

  constructor(member: ConsulMember, rules: TargetRules) {
    this.node = new OwnNode(member);
    this.runsChecks = member.agent.runsChecks;
    this.checks = new CheckRunner({
      service: member.service,
      follow: member.follow,
      dialer: new GuardedDialer(rules),
      outputs: member.agent.outputs,
      allowsScripts: member.agent.allowsScripts,
    });
  }

  start(): void {
    this.node.start();
    if (this.runsChecks) this.checks.start();
  }

  stop(): void {
    this.node.stop();
    this.checks.stop();
  }
}
