/**
 * The names that went to the history last. A listing in steps shows the moment of its first step, so it needs the names that have
 * ended since. The history has them among all other names of the trash. No part of the replicated state.
 */
import { ENDED_NAMES_MAX } from '../model/limits.ts';
import type { ByteText } from './row-keys.ts';

interface EndedName {
  readonly folder: number;
  readonly name: ByteText;
  /** The name had ended by this revision. */
  readonly revision: number;
}

export class EndedNames {
  /** By rising revision. */
  private names: EndedName[] = [];
  /** Every name that ended after this revision is in the list. */
  private forgottenRevision = 0;

  add(folder: number, name: ByteText, revision: number): void {
    const { names } = this;
    names.push({
      folder,
      name,
      revision: Math.max(revision, names.at(-1)?.revision ?? this.forgottenRevision),
    });
    if (names.length > ENDED_NAMES_MAX) this.forgottenRevision = names.shift()?.revision ?? revision;
  }

  /** For a state that was loaded at this revision. */
  reset(revision: number): void {
    this.names = [];
    this.forgottenRevision = revision;
  }

  /** The names of a folder that have ended after a revision, sorted, and maybe some more. Undefined: not all are known. */
  after(revision: number, folder: number): ByteText[] | undefined {
    if (revision < this.forgottenRevision) return undefined;
    const later = this.names.slice(this.names.findLastIndex((ended) => ended.revision <= revision) + 1);
    return [...new Set(later.filter((ended) => ended.folder === folder).map(({ name }) => name))].sort();
  }
}
