/** A number that must not fall in real time: the cluster's revision, the fence of a lock, the version that a session sees. */
import type { Findings, Rule } from './findings.ts';

export class RisingRule {
  highest = 0;
  private readonly findings: Findings;
  private readonly rule: Rule;
  private readonly name: string;

  constructor(findings: Findings, rule: Rule, name: string) {
    this.findings = findings;
    this.rule = rule;
    this.name = name;
  }

  /** Call it before a request is sent, and give the number in the answer to the function that it returns. */
  begin(client: string): (answered: number) => void {
    const known = this.highest;
    return (answered) => {
      if (answered < known)
        this.findings.violate(
          this.rule,
          `${client} got ${answered} as ${this.name}, but ${known} was known before it asked`,
        );
      this.raise(answered);
    };
  }

  raise(known: number): void {
    this.highest = Math.max(this.highest, known);
  }
}
