/** The backups in one target: its files, and how they are read (docs/internals/spec/backup.md). */
import { BackupProblem } from '../backup-problem.ts';
import type { BackupTarget } from '../targets/backup-target.ts';
import { PACK_BYTES } from './limits.ts';
import { BACKUP_ID, type BackupManifest, type StoredChunk, type StoredPart } from './manifest.ts';
import { BackupSeal } from './seal.ts';

const DESCRIPTION = 'repository.json';
const FORMAT = 'synod backups';
const VERSION = 1;
/** Each manifest has an empty file with this ending beside it, so that its loss is noticed. */
const WITNESS = '.done';

export const packPath = (pack: string): string => `packs/${pack}`;
const manifestPath = (id: string): string => `backups/${id}`;

/** A file of the repository is missing or has other bytes than were written. */
export class DamagedFile extends BackupProblem {
  readonly path: string;

  constructor({ address }: BackupTarget, path: string, harm: string) {
    super(`${address.replace(/\/$/, '')}/${path} ${harm}`);
    this.path = path;
  }
}

/** All methods reject with BackupProblem. */
export class BackupRepository {
  readonly target: BackupTarget;
  readonly seal: BackupSeal;

  private constructor(target: BackupTarget, seal: BackupSeal) {
    this.target = target;
    this.seal = seal;
  }

  /** Of the passphrases it takes the one that fits. A new repository gets the first, or none. */
  static async open(
    target: BackupTarget,
    passphrases: readonly string[],
    { creates = false, mayBePlain = false, keyFlag = '--backup-key-file' } = {},
  ): Promise<BackupRepository> {
    const { address } = target;
    const seals = passphrases.map((passphrase) => new BackupSeal(passphrase));
    const [first = new BackupSeal(undefined)] = seals;
    const text = await target.read(DESCRIPTION);
    if (text === undefined) {
      if ((await new BackupRepository(target, first).ids()).length > 0)
        throw new DamagedFile(target, DESCRIPTION, 'is missing');
      if (!creates) throw new BackupProblem(`${address} has no backups`);
      const description = { format: FORMAT, version: VERSION, keyCheck: first.keyCheck ?? null };
      await target.write(DESCRIPTION, Buffer.from(`${JSON.stringify(description)}\n`));
      return new BackupRepository(target, first);
    }
    const keyCheck = keyCheckIn(target, text);
    if (keyCheck === null && seals.length > 0 && !mayBePlain)
      throw new BackupProblem(`${address} is not encrypted. Leave the key file out, or use a new target`);
    const seal =
      keyCheck === null ? new BackupSeal(undefined) : seals.find((one) => one.keyCheck === keyCheck);
    if (seal !== undefined) return new BackupRepository(target, seal);
    throw new BackupProblem(
      seals.length === 0
        ? `${address} is encrypted. Give its key file with ${keyFlag}`
        : `the key file does not fit ${address}: it has another key than ${DESCRIPTION} names`,
    );
  }

  /** Oldest first. */
  async ids(): Promise<string[]> {
    const names = (await this.target.list('backups')).map(({ name }) => name.replace(WITNESS, ''));
    return [...new Set(names)].filter((name) => BACKUP_ID.test(name)).sort();
  }

  /** The backup whose id begins with this text. Empty: the newest. */
  async find(start: string): Promise<string> {
    const { address } = this.target;
    const ids = (await this.ids()).filter((id) => id.startsWith(start));
    const id = ids.at(-1);
    if (id !== undefined && (start === '' || ids.length === 1)) return id;
    if (start === '') throw new BackupProblem(`${address} has no backups`);
    throw new BackupProblem(
      `${address} has ${ids.length || 'no'} backups whose id begins with ${JSON.stringify(start)}. See \`synod backup list\``,
    );
  }

  async manifest(id: string): Promise<BackupManifest> {
    const path = manifestPath(id);
    const stored = await this.target.read(path);
    const json = stored && this.seal.open(stored, path, 0);
    if (json === undefined) throw new DamagedFile(this.target, path, stored ? 'is damaged' : 'is missing');
    return JSON.parse(json.toString());
  }

  async add(manifest: BackupManifest): Promise<void> {
    const path = manifestPath(manifest.id);
    await this.target.write(path, this.seal.close(Buffer.from(JSON.stringify(manifest)), path, 0));
    await this.target.write(path + WITNESS, new Uint8Array());
  }

  async forget(id: string): Promise<void> {
    await this.target.remove(manifestPath(id) + WITNESS);
    await this.target.remove(manifestPath(id));
  }

  /** By name. */
  async packSizes(): Promise<Map<string, number>> {
    return new Map((await this.target.list('packs')).map(({ name, bytes }) => [name, bytes]));
  }

  /** The packs of a backup that are missing or have another size. Reads none of them. */
  brokenPacks({ packs }: Pick<BackupManifest, 'packs'>, sizes: ReadonlyMap<string, number>): DamagedFile[] {
    return Object.entries(packs).flatMap(([pack, { bytes }]) => {
      const found = sizes.get(pack);
      const harm = found === undefined ? 'is missing' : `has ${found} bytes where it should have ${bytes}`;
      return found === bytes ? [] : new DamagedFile(this.target, packPath(pack), harm);
    });
  }

  /** The chunks that a page of a recipe lists. */
  async page(page: StoredChunk): Promise<StoredChunk[]> {
    return JSON.parse(`${(await this.contents([page]).next()).value}`);
  }

  async *read({ recipe }: StoredPart): AsyncGenerator<Buffer> {
    for (const page of recipe) yield* this.contents(await this.page(page));
  }

  /** Checks each chunk. Neighbours in a pack are fetched together. */
  async *contents(chunks: readonly StoredChunk[]): AsyncGenerator<Buffer> {
    for (let from = 0, to = 0; from < chunks.length; from = to) {
      for (let bytes = 0; to < chunks.length && bytes < PACK_BYTES; to++) bytes += chunks[to]![4];
      const window = chunks.slice(from, to);
      const contents = new Map<StoredChunk, Buffer>();
      for (const [pack, ofPack] of Map.groupBy(window, ([, pack]) => pack))
        await this.fetch(pack, ofPack, contents);
      for (const chunk of window) yield contents.get(chunk)!;
    }
  }

  private async fetch(pack: string, chunks: StoredChunk[], into: Map<StoredChunk, Buffer>): Promise<void> {
    const { target, seal } = this;
    const path = packPath(pack);
    const start = Math.min(...chunks.map(([, , offset]) => offset));
    const end = Math.max(...chunks.map(([, , offset, length]) => offset + length));
    const stored = await target.read(path, { start, end });
    if (stored === undefined) throw new DamagedFile(target, path, 'is missing');
    for (const chunk of chunks) {
      const [id, , offset, length] = chunk;
      const content = seal.open(stored.subarray(offset - start, offset - start + length), path, offset);
      if (content === undefined || seal.idOf(content) !== id)
        throw new DamagedFile(target, path, `is damaged in the ${length} bytes from offset ${offset}`);
      into.set(chunk, content);
    }
  }
}

/** Null: the repository is not encrypted. */
function keyCheckIn(target: BackupTarget, text: Buffer): string | null {
  let description: Record<string, unknown> = {};
  try {
    description = { ...JSON.parse(text.toString()) };
  } catch {
    // It is reported below.
  }
  const { format, version, keyCheck } = description;
  if (format === FORMAT && typeof version === 'number' && version > VERSION)
    throw new DamagedFile(target, DESCRIPTION, `is of version ${version}, which needs a newer Synod`);
  if (format !== FORMAT || version !== VERSION || (keyCheck !== null && typeof keyCheck !== 'string'))
    throw new DamagedFile(target, DESCRIPTION, 'is damaged');
  return keyCheck;
}
