/** A backup as the past of an undo. Its stores are unpacked into files without a name, so a killed command leaves no data behind. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import {
  BASE_MODULES,
  ConnectedOutputs,
  createMachine,
  SHIPPED_MODULES,
  StateModules,
} from '@synod/coordination';
import { COMMIT_BYTES } from '@synod/coordination/limits.ts';
import { ImageReader } from '@synod/coordination/machine/image.ts';
import { LmdbBackend } from '../../../engine/storage/lmdb-backend.ts';
import type { UndoBackup, WantedStore } from '../../../host/contract/undo.ts';
import { BackupProblem } from '../../../services/backup/backup-problem.ts';
import {
  type BackupManifest,
  MAIN_GROUP,
  type StoredChunk,
  type StoredPart,
} from '../../../services/backup/repository/manifest.ts';
import type { BackupRepository } from '../../../services/backup/repository/repository.ts';
import { NAMESPACES, type NamespaceFacts } from '../../../services/namespaces/namespace-backup.ts';

export class OpenedBackup implements UndoBackup {
  private readonly repository: BackupRepository;
  private readonly manifest: BackupManifest;
  private readonly namespace: string | undefined;
  private readonly backends: LmdbBackend[] = [];

  constructor(repository: BackupRepository, manifest: BackupManifest, namespace: string | undefined) {
    this.repository = repository;
    this.manifest = manifest;
    this.namespace = namespace;
  }

  async store({ group, keeps }: WantedStore) {
    const part = this.find(group?.name ?? MAIN_GROUP);
    const modules = group ? new StateModules([...BASE_MODULES, ...group.modules]) : SHIPPED_MODULES;
    const directory = mkdtempSync(join(tmpdir(), 'synod-undo-'));
    const backend = new LmdbBackend({ directory });
    this.backends.push(backend);
    rmSync(directory, { recursive: true });
    const put = (table: number, key: Uint8Array, value: Uint8Array): void => {
      // A view would keep its whole piece in memory.
      if (keeps(table, key, value)) backend.put(table, new Uint8Array(key), new Uint8Array(value));
    };
    const commit = () =>
      promisify(backend.commit.bind(backend))().catch(({ message }: Error) => {
        throw new BackupProblem(
          `the backup cannot be unpacked in ${tmpdir()} (${message}): set TMPDIR to a directory with more room`,
        );
      });
    const reader = new ImageReader({ put }, modules);
    for await (const piece of this.repository.read(part)) {
      reader.write(piece);
      if (backend.pendingBytes >= COMMIT_BYTES) await commit();
    }
    reader.end();
    await commit();
    return createMachine({ backend, outputs: new ConnectedOutputs(), modules, founders: [] });
  }

  /** Fetches only the chunks that a read needs. */
  async part(name: string) {
    const { repository } = this;
    const pages: { readonly page: StoredChunk; readonly start: number; readonly end: number }[] = [];
    let bytes = 0;
    for (const page of this.find(name).recipe) {
      const start = bytes;
      for (const chunk of await repository.page(page)) bytes += chunk[4];
      pages.push({ page, start, end: bytes });
    }
    const read = async (start: number, length: number): Promise<Buffer> => {
      const wanted: StoredChunk[] = [];
      const touched = pages.filter((one) => one.end > start && one.start < start + length);
      let [offset, skipped] = [touched[0]?.start ?? 0, 0];
      for (const { page } of touched)
        for (const chunk of await repository.page(page)) {
          if (offset <= start) skipped = start - offset;
          if (offset + chunk[4] > start && offset < start + length) wanted.push(chunk);
          offset += chunk[4];
        }
      const contents: Buffer[] = [];
      for await (const content of repository.contents(wanted)) contents.push(content);
      return Buffer.concat(contents).subarray(skipped, skipped + length);
    };
    return { bytes, read };
  }

  async close(): Promise<void> {
    for (const backend of this.backends) await backend.close();
  }

  private find(name: string): StoredPart {
    const { manifest, namespace } = this;
    const part = manifest.parts.find((one) =>
      namespace
        ? one.capability === NAMESPACES && (one.facts as NamespaceFacts).name === namespace
        : one.name === name,
    );
    if (part !== undefined) return part;
    throw new BackupProblem(
      `the backup ${manifest.id} has no ${namespace ? `namespace ${namespace}` : name}. Choose another from \`synod backup list\` with --backup`,
    );
  }
}
