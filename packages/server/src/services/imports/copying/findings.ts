/** What one comparison of a source and a target has found, and how an import reports it. */
import type { ImportRules } from './import-options.ts';

/** Why something in the target is not as in the source. */
export interface Finding {
  /** Completes a line that begins with a count. */
  readonly text: string;
  /** The target counts as equal all the same. */
  readonly isHarmless?: true;
}

const DIFFERS: Finding = {
  text: 'that the target has with other contents from others (--overwrite replaces them)',
};
const ONLY_IN_TARGET: Finding = {
  text: 'that only the target has, from others (choose --others keep or --others delete)',
};
const KEPT: Finding = { text: 'that only the target has, which stay', isHarmless: true };
export const STILL_CHANGING: Finding = {
  text: 'that keep changing (stop all writers, or use --follow)',
};

const SHOWN_MAX = 10;

interface Names {
  count: number;
  readonly first: string[];
}

export class Findings {
  /** By what is counted, such as `keys`: how many are equal on both sides. */
  private readonly equal = new Map<string, number>();
  private readonly found = new Map<Finding, Names>();
  private readonly rules: ImportRules;

  constructor(rules: ImportRules) {
    this.rules = rules;
  }

  /** What the comparison has written or deleted. Unless it is 0, it has verified nothing. */
  get mendedCount(): number {
    return this.found.get(STILL_CHANGING)?.count ?? 0;
  }

  get isEqual(): boolean {
    return [...this.found.keys()].every(({ isHarmless }) => isHarmless);
  }

  countEqual(what: string, count: number): void {
    this.equal.set(what, (this.equal.get(what) ?? 0) + count);
  }

  mended(name: string): void {
    this.add(STILL_CHANGING, name);
  }

  /** The target has it, and not from an import of this source. */
  ofOthers(name: string, isInSource: boolean): void {
    this.add(isInSource ? DIFFERS : this.rules.others === 'keep' ? KEPT : ONLY_IN_TARGET, name);
  }

  add(finding: Finding, name: string): void {
    const names = this.found.get(finding) ?? { count: 0, first: [] };
    this.found.set(finding, names);
    if (++names.count <= SHOWN_MAX)
      names.first.push(/^[^\s\p{C}]+$/u.test(name) ? name : JSON.stringify(name));
  }

  /** For standard output. */
  get notes(): string[] {
    const equal = [...this.equal].map(([what, count]) => `${count} ${what}`).join(' and ');
    return [`equal on both sides: ${equal}`, ...this.lines(({ isHarmless }) => isHarmless === true)];
  }

  get faults(): string[] {
    return this.lines(({ isHarmless }) => isHarmless !== true);
  }

  /** The faults that do not go away when the writers stop. */
  get lasting(): string[] {
    return this.lines((finding) => finding.isHarmless !== true && finding !== STILL_CHANGING);
  }

  private lines(isWanted: (finding: Finding) => boolean): string[] {
    return [...this.found]
      .filter(([finding]) => isWanted(finding))
      .map(([{ text }, { count, first }]) => {
        const more = count > first.length ? ` and ${count - first.length} more` : '';
        return `${count} ${text}: ${first.toSorted().join(' ')}${more}`;
      });
  }
}
