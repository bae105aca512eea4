/** The import of a tree: walks over both sides, or over the paths that a watch has named. znode-copy.ts treats each znode. */
import { QUOTAS } from '@synod/coordination/tree/quotas.ts';
import { parentEnd, ROOT } from '@synod/coordination/tree/znode-paths.ts';
import type { Findings } from '../../../services/imports/copying/findings.ts';
import type { ImportOptions } from '../../../services/imports/copying/import-options.ts';
import type { Copy } from '../../../services/imports/copying/run-import.ts';
import { ERROR } from '../records/error-codes.ts';
import { OPCODE } from '../records/opcodes.ts';
import { REPLIES, REQUESTS } from '../records/records.ts';
import { type LentRights, visitAll, ZnodeCopy } from './znode-copy.ts';
import { codeOfRefusal, type ZooKeeperClient } from './zookeeper-client.ts';

export interface TreeCopyParts {
  readonly openSource: () => Promise<ZooKeeperClient>;
  readonly openTarget: () => Promise<ZooKeeperClient>;
  readonly sourceNumber: number;
  readonly options: ImportOptions;
}

const RECURSIVE_WATCH = 1;
const DATA_CHANGED = 3;

export class TreeCopy implements Copy {
  private readonly parts: TreeCopyParts;
  private readonly lent: LentRights = new Map();
  /** Paths whose change the watch has told, and that are not copied yet. It does not tell changes of access lists. */
  private readonly changed = new Set<string>();
  private source: ZooKeeperClient | undefined;
  private target: ZooKeeperClient | undefined;
  private isSuperuser = false;
  /** Servers before 3.6 have no recursive watches. Then the whole tree is compared again and again. */
  private watches: boolean;

  constructor(parts: TreeCopyParts) {
    this.parts = parts;
    this.watches = parts.options.follow === true;
  }

  async compare(findings: Findings, onProgress: (text: () => string) => void): Promise<void> {
    if (this.source?.isOpen !== true) this.source = await this.openSource();
    if (this.target?.isOpen !== true) this.target = await this.openTarget();
    const copy = await this.begin(findings);
    this.changed.clear();
    let count = 0;
    findings.countEqual('znodes', 0);
    // The quotas come last, so that they count what is there.
    for (const top of [ROOT, QUOTAS])
      await visitAll([top], (path) => {
        count++;
        onProgress(() => `${count} znodes compared`);
        return copy.mend(path, true);
      });
  }

  async catchUp(findings: Findings): Promise<void> {
    if (!this.watches) return await this.compare(findings, () => {});
    const copy = await this.begin(findings);
    const byDepth = Map.groupBy(this.changed, (path) => (path === ROOT ? 0 : path.split('/').length));
    this.changed.clear();
    for (const [, paths] of [...byDepth].sort(([a], [b]) => a - b))
      await visitAll(paths, (path) => copy.mend(path, false));
  }

  async finish(): Promise<void> {
    try {
      if (this.lent.size === 0) return;
      if (this.target?.isOpen !== true) this.target = await this.openTarget();
      await this.znodeCopy(undefined).returnRights();
    } finally {
      await Promise.all([this.source?.close(), this.target?.close()]);
    }
  }

  /** A server may lag behind the others. After a sync it has what was committed before, and has told the watch of it. */
  private async begin(findings: Findings): Promise<ZnodeCopy> {
    for (const side of [this.source!, this.target!])
      await side.request(OPCODE.sync, [REQUESTS.sync, { path: ROOT }], REPLIES.sync);
    return this.znodeCopy(findings);
  }

  private znodeCopy(findings: Findings | undefined): ZnodeCopy {
    const { lent, isSuperuser } = this;
    return new ZnodeCopy({
      ...this.parts,
      source: this.source!,
      target: this.target!,
      lent,
      isSuperuser,
      findings,
    });
  }

  private async openSource(): Promise<ZooKeeperClient> {
    const source = await this.parts.openSource();
    if (!this.watches) return source;
    source.onEvent = ({ type, path }) => {
      if (path.startsWith('/zookeeper/') && !path.startsWith(QUOTAS)) return;
      this.changed.add(path);
      if (type !== DATA_CHANGED) this.changed.add(path.slice(0, parentEnd(path)) || ROOT);
    };
    try {
      await source.addWatch(ROOT, RECURSIVE_WATCH);
      return source;
    } catch (error) {
      await source.close();
      if (codeOfRefusal(error) !== ERROR.unimplemented) throw error;
      this.watches = false;
      return await this.parts.openSource();
    }
  }

  private async openTarget(): Promise<ZooKeeperClient> {
    const target = await this.parts.openTarget();
    this.isSuperuser = (await target.schemes()).includes('super');
    return target;
  }
}
