/** The roster of observers as the log implies it: which lives may propose. */
import type { ObserverCommand, ObserverFacts } from '@synod/coordination';

export class ReferenceRoster {
  private rows: (ObserverFacts & { readonly index: number })[] = [];
  private forgottenIndex = 0;

  has(id: string, life: number): boolean {
    return this.rows.some((row) => row.id === id && row.life === life);
  }

  /** Simulated observers keep their names. @returns whether the command took effect */
  apply(command: ObserverCommand, index: number): boolean {
    if (command.kind !== 'enrol') {
      if (command.kind === 'forget' && !this.has(command.id, command.life)) return false;
      this.rows =
        command.kind === 'forget'
          ? this.rows.filter(({ id }) => id !== command.id)
          : this.rows.map((row) => ({ ...row, life: 0 }));
      this.forgottenIndex = index;
      return true;
    }
    const { facts, seenIndex } = command.enrolment;
    if (this.has(facts.id, facts.life)) return true;
    const former = this.rows.find(({ name }) => name === facts.name);
    if (seenIndex < Math.max(this.forgottenIndex, former?.index ?? 0)) return false;
    this.rows = [...this.rows.filter((row) => row !== former), { ...facts, index }];
    return true;
  }
}
