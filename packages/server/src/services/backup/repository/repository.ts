/** The backups in one target: its files, and how they are read (docs/internals/spec/backup.md). */
import { fromLaterRelease } from '@synod/coordination/state/later-release.ts';
import { awaitedLater } from '../../../base/runtime/awaited-later.ts';
import { BackupProblem, NO_VERSION_LISTING, TargetRefusal } from '../backup-problem.ts';
import type { BackupTarget, FileVersion } from '../targets/backup-target.ts';
import {
  type BackupLabel,
  type DoubtfulBackup,
  labelPath,
  labelsOf,
  newestDoubtful,
  WITNESS,
  witnessOf,
} from './backup-labels.ts';
import { KeptFiles } from './kept-files.ts';
import { OPENED_BYTES, PACK_BYTES } from './limits.ts';
import {
  type BackupManifest,
  type BackupSummary,
  needsLaterRelease,
  type StoredChunk,
  type StoredPart,
  summaryOf,
} from './manifest.ts';
import { BackupSeal, keyNameOf } from './seal.ts';

const DESCRIPTION = 'repository.json';
const FORMAT = 'synod backups';
const VERSION = 1;
const CHOOSE_SOUND = 'Find a sound backup with `synod backup verify --all`, and choose it with --backup';

export const packPath = (pack: string): string => `packs/${pack}`;
export const manifestPath = (id: string): string => `backups/${id}`;

export function addressOf({ address }: BackupTarget, path: string): string {
  return `${address.replace(/\/?(\?at=.*)?$/, '')}/${path}`;
}

/** A file of the repository is missing or has other bytes than were written. */
export class DamagedFile extends BackupProblem {
  readonly path: string;
  /** The message without the way on for somebody who restores. */
  readonly finding: string;

  constructor(target: BackupTarget, path: string, harm: string) {
    const finding = `${addressOf(target, path)} ${harm}`;
    super(path.startsWith(packPath('')) ? `${finding}. ${CHOOSE_SOUND}` : finding);
    this.path = path;
    this.finding = finding;
  }
}

/** A backup has a key that was not given. */
export class LockedBackup extends DamagedFile {}

/** A backup is sound, but only a later release knows what its manifest means. */
export class LaterBackup extends DamagedFile {
  readonly summary: BackupSummary;

  constructor(target: BackupTarget, path: string, manifest: BackupManifest) {
    super(target, path, fromLaterRelease({ clusterVersion: manifest.clusterVersion! }));
    this.summary = summaryOf(manifest);
  }
}

export class EmptyTarget extends BackupProblem {
  constructor(repository: BackupRepository) {
    const { target, files } = repository;
    const remedy = files.isBlind
      ? `The bucket may have kept deleted ones, but ${NO_VERSION_LISTING}`
      : (repository.doubtfulNote() ??
        'To read the bucket as it was before a pruning or a deletion, add ?at=TIME to its address');
    super(`${target.address} has no backups${target.hasVersions?.() ? `. ${remedy}` : ''}`);
  }
}

/** All methods reject with BackupProblem. */
export class BackupRepository {
  readonly target: BackupTarget;
  readonly files: KeptFiles;
  /** The kept versions of packs, by name, as `packSizes` listed them last. */
  keptPacks: ReadonlyMap<string, readonly FileVersion[]> = new Map();
  /** For new backups. */
  readonly seal: BackupSeal;
  /** For reading. The seal that has fitted last comes first. */
  readonly seals: BackupSeal[];
  /** Why `repository.json` could not be read. The next backup writes it again. */
  lostDescription: DamagedFile | undefined;
  private readonly keyCheck: string | null;
  /** As they were listed last. */
  private labels: readonly BackupLabel[] = [];
  private doubtful: DoubtfulBackup | undefined;

  private constructor(target: BackupTarget, seals: BackupSeal[], keyCheck: string | null) {
    this.target = target;
    this.files = new KeptFiles(target);
    this.seals = keyCheck === null ? [new BackupSeal(undefined)] : seals;
    this.seal = this.seals[0]!;
    this.keyCheck = keyCheck;
  }

  /** New backups get the first passphrase. One passphrase must fit the target, so that a wrong key file is noticed. */
  static async open(
    target: BackupTarget,
    passphrases: readonly string[],
    { creates = false, mayBePlain = false, keyFlag = '--backup-key-file' } = {},
  ): Promise<BackupRepository> {
    const { address } = target;
    const seals = passphrases.map((passphrase) => new BackupSeal(passphrase));
    const text = await target.read(DESCRIPTION);
    const described = text && keyCheckIn(target, text);
    const plain = new BackupRepository(target, [], null);
    const found = described === undefined ? await plain.listLabels() : [];
    // A target that was emptied may begin again with another key.
    const isLost = found.some(({ isHidden }) => !(creates && isHidden && text === undefined));
    const isNew = described === undefined && !isLost;
    if (isNew && !creates) throw new EmptyTarget(plain);
    if (isNew && text !== undefined)
      throw new DamagedFile(
        target,
        DESCRIPTION,
        'is damaged, or is not a file of Synod. Remove it, or use another target',
      );
    let keyCheck = isNew ? (seals[0]?.keyCheck ?? null) : described;
    if (keyCheck === undefined) keyCheck = await plain.findKeyCheck(seals);
    if (keyCheck === null && seals.length > 0 && !mayBePlain)
      throw new BackupProblem(`${address} is not encrypted. Leave the key file out, or use a new target`);
    if (keyCheck !== null && seals.length === 0)
      throw new BackupProblem(`${address} is encrypted. Give its key file with ${keyFlag}`);
    const repository = new BackupRepository(target, seals, keyCheck);
    const labels = await repository.listLabels();
    if (isLost)
      repository.lostDescription = new DamagedFile(target, DESCRIPTION, text ? 'is damaged' : 'is missing');
    if (isNew) {
      if (repository.seal.isPublic)
        throw new BackupProblem(
          `the key in ${keyFlag} is public. Create a secret key with \`openssl rand -hex 32\``,
        );
      await repository.describe();
    }
    const keyNames = [keyNameOf(keyCheck), ...labels.map(({ keyName }) => keyName)];
    if (keyNames.some((name) => repository.sealNamed(name))) return repository;
    throw new BackupProblem(
      `the key file does not fit ${address}. Give the key file with which its backups were taken. After a rotation, that is the newest cluster.key`,
    );
  }

  /** Finds the target's key by the manifests that it opens. */
  private async findKeyCheck(seals: readonly BackupSeal[]): Promise<string | null> {
    for (const path of this.labels.map(({ id }) => manifestPath(id))) {
      const sealOf = (stored?: Buffer) =>
        stored && [...seals, this.seal].find((one) => one.open(stored, path, 0));
      const seal = sealOf(await this.files.read(path, (stored) => sealOf(stored) !== undefined));
      if (seal !== undefined) return seal.keyCheck ?? null;
    }
    throw new DamagedFile(
      this.target,
      DESCRIPTION,
      `is missing or damaged, and no backup opens. If the target is encrypted, give its key file${this.files.isBlind ? `. The bucket ${NO_VERSION_LISTING}` : ''}`,
    );
  }

  /** Oldest first. */
  async ids(): Promise<string[]> {
    return (await this.listLabels()).map(({ id }) => id);
  }

  /** Gives the number for a new backup, and the backups whose chunks it can share, newest first. Labels the backups of earlier releases. */
  async prepareBackup(): Promise<{ number: number; earlierIds: string[] }> {
    // Only a target that an earlier release began with a public key goes on with it, under a warning.
    if (this.seal.isPublic && this.seal.keyCheck !== this.keyCheck)
      throw new BackupProblem('the key file begins with a public key. Remove that key from the file');
    if (this.lostDescription) await this.describe();
    const labels = await this.listLabels();
    let number = 0;
    for (const label of labels)
      if (label.number < Infinity) number = Math.max(number, label.number);
      else if (!label.isHidden)
        await this.target.write(labelPath({ ...label, number: ++number }), new Uint8Array());
    const earlier = labels.filter(({ keyName }) => keyName === this.seal.keyName);
    return { number: number + 1, earlierIds: earlier.map(({ id }) => id).reverse() };
  }

  /** A key is often replaced because it has leaked. @throws BackupProblem if the newest backup has a key that was not given */
  requireNewestKey(): void {
    const newest = this.labels.findLast(({ isHidden }) => !isHidden);
    if (newest !== undefined && this.sealNamed(newest.keyName) === undefined)
      throw new BackupProblem(
        `the key file is outdated: the backup ${newest.id} has a newer key. Give the current key file, or use a new target`,
      );
  }

  /** Says what to do if the target has backups that anybody can decrypt. */
  async keyWarning(): Promise<string | undefined> {
    if (!this.seals.some(({ isPublic }) => isPublic)) return undefined;
    const last = (await this.listLabels()).findLast(({ keyName }) => this.sealNamed(keyName)?.isPublic);
    if (last === undefined) return undefined;
    const first = this.seal.isPublic
      ? 'Put the output of `openssl rand -hex 32` first in the key file. '
      : '';
    return `Anybody can decrypt the backups up to ${last.id}, because their key is a line of the key file that is no secret. ${first}Take a new backup, and remove the older ones with \`synod backup prune\`.`;
  }

  /** The backup whose id begins with this text. Empty: the newest. */
  async find(start: string): Promise<string> {
    const { address } = this.target;
    const ids = (await this.ids()).filter((id) => id.startsWith(start));
    const id = ids.at(-1);
    if (id !== undefined && (start === '' || ids.length === 1)) return id;
    if (start === '') throw new EmptyTarget(this);
    throw new BackupProblem(
      `${address} has ${ids.length || 'no'} backups whose id begins with ${JSON.stringify(start)}. See \`synod backup list\``,
    );
  }

  async manifest(id: string): Promise<BackupManifest> {
    const manifest = await this.tryManifest(id);
    if (manifest instanceof DamagedFile) throw manifest;
    return manifest;
  }

  async tryManifest(id: string): Promise<BackupManifest | DamagedFile> {
    const { target } = this;
    const path = manifestPath(id);
    const label = this.labels.find((one) => one.id === id);
    if (label !== undefined && this.sealNamed(label.keyName) === undefined)
      return new LockedBackup(target, path, 'has another key. Add the line of that key to the key file');
    try {
      const stored = await this.readSealed(path);
      const json = stored && this.unseal(stored, path, 0);
      if (!json) return new DamagedFile(target, path, stored ? 'is damaged' : 'is missing');
      const manifest: BackupManifest = JSON.parse(json.toString());
      return needsLaterRelease(manifest) ? new LaterBackup(target, path, manifest) : manifest;
    } catch (error) {
      if (!(error instanceof TargetRefusal)) throw error;
      return new DamagedFile(target, path, `cannot be read (${error.message})`);
    }
  }

  /** The stored form of a manifest or a log. */
  readSealed(path: string): Promise<Buffer | undefined> {
    return this.files.read(path, (stored) => this.unseal(stored, path, 0) !== undefined);
  }

  /** The files of a backup for which kept versions have stood in so far. */
  keptFilesOf({ id, packs }: BackupManifest): string[] {
    return [manifestPath(id), ...Object.keys(packs).map(packPath)].filter((path) =>
      this.files.used.has(path),
    );
  }

  async add(manifest: BackupManifest, number: number): Promise<void> {
    const { target, seal } = this;
    const path = manifestPath(manifest.id);
    await target.write(labelPath({ id: manifest.id, number, keyName: seal.keyName }), new Uint8Array());
    await target.write(path, seal.close(Buffer.from(JSON.stringify(manifest)), path, 0));
    await target.write(path + WITNESS, witnessOf(manifest));
  }

  async forget(id: string): Promise<void> {
    await this.files.remove(manifestPath(id) + WITNESS, manifestPath(id));
    const label = this.labels.find((one) => one.id === id);
    // A label can be younger than its backup, and so be retained for longer. It does no harm by itself.
    if (label !== undefined) await this.target.remove(labelPath(label)).catch(() => {});
  }

  /** Of the current versions, by name. */
  async packSizes(): Promise<Map<string, number>> {
    const { current, kept } = await this.files.list('packs');
    this.keptPacks = kept;
    return new Map([...current].map(([name, { bytes }]) => [name, bytes]));
  }

  /** The packs of a backup that are missing or have another size, and have no kept version. Reads none of them. */
  brokenPacks({ packs }: Pick<BackupManifest, 'packs'>, sizes: ReadonlyMap<string, number>): DamagedFile[] {
    return Object.entries(packs).flatMap(([pack, { bytes }]) => {
      const found = sizes.get(pack);
      if (found === bytes) return [];
      const harm = found === undefined ? 'is missing' : `has ${found} bytes where it should have ${bytes}`;
      if (!this.keptPacks.get(pack)?.some((kept) => kept.bytes === bytes))
        return new DamagedFile(this.target, packPath(pack), harm);
      this.files.use(packPath(pack));
      return [];
    });
  }

  /** The chunks that a page of a recipe lists. */
  async page(page: StoredChunk): Promise<StoredChunk[]> {
    return JSON.parse(`${(await this.contents([page]).next()).value}`);
  }

  async *read({ recipe }: StoredPart): AsyncGenerator<Buffer> {
    for (const page of recipe) yield* this.contents(await this.page(page));
  }

  /** Checks each chunk. Neighbours in a pack are fetched together, while the reader uses those before them. */
  async *contents(chunks: readonly StoredChunk[]): AsyncGenerator<Buffer> {
    for await (const contents of oneAhead(this.openings(chunks))) yield* contents;
  }

  /** Opens few chunks at a time, so that their contents are garbage before the collector would move them. */
  private async *openings(chunks: readonly StoredChunk[]): AsyncGenerator<() => Promise<Buffer[]>> {
    const fetches = groupsOf(chunks, PACK_BYTES).map((group) => async () => ({
      group,
      stored: await this.fetch(group),
    }));
    for await (const { group, stored } of oneAhead(fetches))
      for (const few of groupsOf(group, OPENED_BYTES))
        yield () => Promise.all(few.map((chunk) => this.open(chunk, stored.get(chunk)!)));
  }

  private describe(): Promise<void> {
    const description = { format: FORMAT, version: VERSION, keyCheck: this.keyCheck };
    return this.target.write(DESCRIPTION, Buffer.from(`${JSON.stringify(description)}\n`));
  }

  /** Oldest first. */
  async listLabels(): Promise<readonly BackupLabel[]> {
    const names = await this.files.names('backups');
    this.labels = labelsOf(names, keyNameOf(this.keyCheck));
    this.doubtful = newestDoubtful(names);
    return this.labels;
  }

  /** Says how to read the newest backup that may have been deleted or pruned, if it is newer than this one. */
  doubtfulNote(thanId = ''): string | undefined {
    const { doubtful, target } = this;
    if (doubtful === undefined || doubtful.id < thanId) return undefined;
    const past = `${target.address.replace(/\?at=.*/, '')}?at=${new Date(doubtful.wholeAtMs).toISOString()}`;
    return `The bucket has kept the backup ${doubtful.id}, which somebody has deleted or an earlier release has pruned. To read it and those before it, give the target as '${past}'`;
  }

  /** A target that was emptied may have begun again with another key. Its deleted backups then hold nothing up. */
  isAbandoned(id: string): boolean {
    const label = this.labels.find((one) => one.id === id);
    return label?.isHidden === true && this.sealNamed(label.keyName) === undefined;
  }

  private sealNamed(name: string): BackupSeal | undefined {
    return this.seals.find(({ keyName }) => keyName === name);
  }

  /** Undefined: the bytes are damaged, or have another key. */
  unseal(stored: Buffer, path: string, offset: number): Buffer | undefined {
    for (const [place, seal] of this.seals.entries()) {
      const content = seal.open(stored, path, offset);
      if (content === undefined) continue;
      this.seals.unshift(...this.seals.splice(place, 1));
      return content;
    }
    return undefined;
  }

  /** The stored form of each chunk. */
  private async fetch(chunks: readonly StoredChunk[]): Promise<Map<StoredChunk, Buffer>> {
    const { target } = this;
    const stored = new Map<StoredChunk, Buffer>();
    for (const [pack, ofPack] of Map.groupBy(chunks, ([, pack]) => pack)) {
      const start = Math.min(...ofPack.map(([, , offset]) => offset));
      const end = Math.max(...ofPack.map(([, , offset, length]) => offset + length));
      const path = packPath(pack);
      const cut = (span: Buffer, [, , offset, length]: StoredChunk) =>
        span.subarray(offset - start, offset - start + length);
      const fits = (span: Buffer) => ofPack.every((chunk) => this.unseal(cut(span, chunk), path, chunk[2]));
      const span = await this.files.read(path, fits, { start, end });
      if (span === undefined) throw new DamagedFile(target, path, 'is missing');
      for (const chunk of ofPack) stored.set(chunk, cut(span, chunk));
    }
    return stored;
  }

  private async open([id, pack, offset, length]: StoredChunk, stored: Buffer): Promise<Buffer> {
    const path = packPath(pack);
    const content = this.unseal(stored, path, offset);
    if (content !== undefined && (await this.seals[0]!.idInPool(content)) === id) return content;
    throw new DamagedFile(this.target, path, `is damaged in the ${length} bytes from offset ${offset}`);
  }
}

/** A group ends with the chunk at which its contents reach this size. */
function groupsOf(chunks: readonly StoredChunk[], bytesMax: number): StoredChunk[][] {
  const groups: StoredChunk[][] = [];
  for (let from = 0, to = 0; from < chunks.length; from = to) {
    for (let bytes = 0; to < chunks.length && bytes < bytesMax; to++) bytes += chunks[to]![4];
    groups.push(chunks.slice(from, to));
  }
  return groups;
}

/** Yields the result of each job while the next job runs. */
async function* oneAhead<Result>(
  jobs: Iterable<() => Promise<Result>> | AsyncIterable<() => Promise<Result>>,
): AsyncGenerator<Result> {
  let previous: Promise<Result> | undefined;
  for await (const job of jobs) {
    const next = awaitedLater(job());
    if (previous !== undefined) yield await previous;
    previous = next;
  }
  if (previous !== undefined) yield await previous;
}

/** Null: the repository is not encrypted. Undefined: the text is damaged. */
function keyCheckIn(target: BackupTarget, text: Buffer): string | null | undefined {
  let description: Record<string, unknown> = {};
  try {
    description = { ...JSON.parse(text.toString()) };
  } catch {
    return undefined;
  }
  const { format, version, keyCheck } = description;
  if (format === FORMAT && typeof version === 'number' && version > VERSION)
    throw new DamagedFile(target, DESCRIPTION, fromLaterRelease({ format: version }));
  if (format !== FORMAT || version !== VERSION || (keyCheck !== null && typeof keyCheck !== 'string'))
    return undefined;
  return keyCheck;
}
