/** Which data of a backup `--only` and `--without` leave out of a restore. */
import { namespaceOfGroup } from '@synod/coordination/namespaces/namespaces-module.ts';
import type { Capability } from '../host/contract/capability.ts';
import { BackupProblem } from '../services/backup/backup-problem.ts';
import type { StoredPart } from '../services/backup/repository/manifest.ts';
import { NAMESPACES } from '../services/namespaces/namespace-backup.ts';

/** Lists with commas. An empty one counts as not given. */
export interface ChoiceFlags {
  readonly only?: string | undefined;
  readonly without?: string | undefined;
}

export class RestoreChoice {
  /** The capabilities and namespaces, sorted. */
  readonly leftOut: readonly string[];
  /** Equal for flags that give the same state. Empty if nothing is left out. */
  readonly mark: string;
  private readonly named: ReadonlySet<string>;
  private readonly keepsNamed: boolean;

  /** @param parts all but group 0 @throws BackupProblem */
  constructor(
    capabilities: readonly Capability[],
    parts: readonly StoredPart[],
    { only, without }: ChoiceFlags,
  ) {
    if (only && without) throw new BackupProblem('--only and --without exclude each other. Give one of them');
    const given = (only || without || undefined)?.split(',').map((name) => name.trim()) ?? [];
    const known = [...new Set([...capabilities.map(({ name }) => name), ...parts.map(nameOf)])].sort();
    const unknown = given.find((name) => name !== NAMESPACES && !known.includes(name));
    if (unknown !== undefined)
      throw new BackupProblem(
        `--${only ? 'only' : 'without'} has the unknown name ${JSON.stringify(unknown)}. Choose from ${[...known, NAMESPACES].join(', ')}`,
      );
    const implied = capabilities.flatMap(({ name, storesIn = [] }) =>
      only && given.includes(name) ? storesIn : [],
    );
    this.keepsNamed = Boolean(only);
    this.named = new Set([...given, ...implied]);
    this.leftOut = known.filter((name) => !this.keeps(name));
    // A namespace that was being filled has a record and no part.
    this.mark = [...this.leftOut, ...(this.keeps(NAMESPACES) ? [] : [NAMESPACES])].join();
  }

  keeps(name: string): boolean {
    const isNamed = this.named.has(name) || (name.startsWith(ONE_NAMESPACE) && this.named.has(NAMESPACES));
    return isNamed === this.keepsNamed;
  }

  keepsPart(part: Pick<StoredPart, 'capability' | 'name'>): boolean {
    return this.keeps(nameOf(part));
  }
}

const ONE_NAMESPACE = 'namespace:';

function nameOf({ capability, name }: Pick<StoredPart, 'capability' | 'name'>): string {
  return capability === NAMESPACES ? ONE_NAMESPACE + namespaceOfGroup(name) : capability;
}
