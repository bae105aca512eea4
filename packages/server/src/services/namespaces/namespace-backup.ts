/** Namespaces in a backup of the cluster: a part for each, from whichever host has it. */
import { BASE_MODULES, MODULES, placementsModule } from '@synod/coordination';
import { type Namespace, namespacesModule } from '@synod/coordination/namespaces/namespaces-module.ts';
import type {
  BackupShare,
  BackupUnderWay,
  CapturedPart,
  RestoredPart,
  RestoreSite,
} from '../../host/contract/backup.ts';
import type { NamespaceParts } from './namespace-parts.ts';

/** The name of their calls, and of the owner of their parts. */
export const NAMESPACES = 'namespaces';
/** Beside those that every group has. */
export const NAMESPACE_MODULES = MODULES.slice(BASE_MODULES.length);

/** What a part needs to be restored alone. */
export interface NamespaceFacts
  extends Pick<Namespace, 'name' | 'protocol' | 'port' | 'quotaBytes' | 'requestsPerSecondMax'> {
  readonly version: 1;
  /** 0: it began without authentication. */
  readonly rootEdition: number;
  readonly copies: number;
}

export class NamespaceShare implements BackupShare {
  private readonly around: NamespaceParts;
  private readonly underWay: BackupUnderWay;
  /** By group. Undefined until `prepare` has ended. */
  private parts: Map<string, CapturedPart> | undefined;

  constructor(around: NamespaceParts, underWay: BackupUnderWay) {
    this.around = around;
    this.underWay = underWay;
  }

  /** One that is being filled has no data yet. */
  groups(): string[] {
    return this.namespaces().flatMap(({ group, stage }) =>
      stage === 'filling' || (this.parts?.has(group) ?? true) ? group : [],
    );
  }

  async prepare(): Promise<string[]> {
    const { host } = this.around;
    const founded = host.groups.list().map(({ name }) => name);
    const parts = new Map<string, CapturedPart>();
    const lagging: string[] = [];
    const capture = async ({ group: name, stage }: Namespace): Promise<void> => {
      if (stage === 'filling' || !founded.includes(name)) return;
      const { capturePlaced } = await import('../backup/taking/placed-part.ts');
      const captured = await capturePlaced(host, { name, modules: NAMESPACE_MODULES }, this.underWay);
      if (captured !== undefined) parts.set(name, captured.part);
      if (captured?.hasQuorum === false) lagging.push(name);
    };
    await Promise.all(this.namespaces().map(capture));
    this.parts = parts;
    return lagging;
  }

  obstacle(): undefined {
    return undefined;
  }

  /** Leaves out what was deleted meanwhile, as group 0 does. */
  capture(): CapturedPart[] {
    const placements = this.around.cluster.state(placementsModule);
    return this.namespaces().flatMap(({ group, root, stage: _, ...settings }) => {
      const part = this.parts?.get(group);
      const facts: NamespaceFacts = {
        version: 1,
        ...settings,
        rootEdition: root?.edition ?? 0,
        copies: placements.copiesOf(group),
      };
      return part === undefined ? [] : { ...part, facts };
    });
  }

  private namespaces(): Namespace[] {
    return this.around.cluster.state(namespacesModule).list();
  }
}

export async function restoreNamespaces(parts: readonly RestoredPart[], site: RestoreSite): Promise<void> {
  for (const part of parts) await site.restoreStore(part, NAMESPACE_MODULES);
}
