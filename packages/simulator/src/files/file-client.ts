/** A client of one keeper. It writes, changes, reads and lists, and checks each answer against the reference. */
import { latin1Decode, latin1Encode } from '@synod/consensus';
import type { BlobKeeper } from '@synod/coordination/files/blobs/blob-keeper.ts';
import type { FileListing } from '@synod/coordination/files/model/file-questions.ts';
import { FileRefusal, ignoreRefusal } from '@synod/coordination/files/model/file-refusal.ts';
import type { FilePlace, ListedName } from '@synod/coordination/files/model/file-values.ts';
import { require } from '../model/rule-broken.ts';
import type { SeededRandom } from '../random/seeded-random.ts';
import { drawChange, drawListing, drawPlace, SIMULATED_BUCKETS } from './drawn-changes.ts';
import { SIMULATED_RULES } from './event-checker.ts';
import type { FileChecker } from './file-checker.ts';
import { describeEntry } from './reference-names.ts';

export class FileClient {
  private readonly keeper: BlobKeeper;
  private readonly checker: FileChecker;
  private readonly random: SeededRandom;

  constructor(keeper: BlobKeeper, checker: FileChecker, random: SeededRandom) {
    this.keeper = keeper;
    this.checker = checker;
    this.random = random;
  }

  async run(isOver: () => boolean): Promise<void> {
    const { keeper, random } = this;
    const acts = [
      this.put,
      this.put,
      this.put,
      this.change,
      this.change,
      this.readAny,
      this.list,
      this.page,
      this.meddle,
    ];
    for (const bucket of SIMULATED_BUCKETS) {
      await keeper.change('createBucket', bucket).catch(ignoreRefusal);
      if (!this.checker.events.watched.has(bucket.bucket))
        await keeper
          .change('setEventRules', { bucket: bucket.bucket, rules: SIMULATED_RULES })
          .catch(ignoreRefusal);
    }
    while (!isOver()) {
      await random.pick(acts).call(this).catch(ignoreRefusal);
      await keeper.life.ports.sleep(random.skewed(1, 400));
    }
  }

  /** In a calm world no read may fail. */
  async readAll(isCalm: boolean): Promise<void> {
    for (const place of this.places())
      await this.read(place, true).catch((error: Error) => {
        ignoreRefusal(error);
        require(!isCalm, 'F12', () => `${place.key} cannot be read: ${error.message}`);
      });
  }

  /** Lists without a quorum round, so that the question reaches the state at this very moment. */
  async glance(): Promise<void> {
    const question = { bucket: 'plain', prefix: '', limit: 1000 };
    const page = await this.keeper.life.ports.state.peek('listSome', question).catch(ignoreRefusal);
    if (page !== undefined) this.compare(question, page.revision, page.entries);
  }

  /** A file's ETag is its content. */
  private async put(): Promise<void> {
    const { keeper, random, checker } = this;
    const etag = Array.from({ length: random.whole(1, 9) }, () => random.below(2 ** 32).toString(36)).join(
      '',
    );
    const { file } = await keeper.write(this.body(etag), (body) =>
      keeper.change('put', { ...drawPlace(random), body, etag, attributes: {} }),
    );
    require(checker.names.written.has(etag), 'F2', () => 'a put is acknowledged and not applied');
    checker.seenRevision = Math.max(checker.seenRevision, file.revision);
  }

  /** Comes in any pieces, may stall, and may be cut short. */
  private async *body(content: string): AsyncGenerator<Uint8Array> {
    const { random } = this;
    for (let rest = content; rest !== ''; ) {
      const length = random.whole(1, 40);
      yield latin1Encode(rest.slice(0, length));
      rest = rest.slice(length);
      if (random.chance(0.05)) await this.keeper.life.ports.sleep(random.below(2000));
      if (random.chance(0.03)) throw new FileRefusal('badRequest');
    }
  }

  private async change(): Promise<void> {
    const { kind, input } = drawChange(this.random, this.pastRevision());
    await this.keeper.life.ports.state.change(kind, input);
  }

  /** Does what a former leader with an old view might do. */
  private async meddle(): Promise<void> {
    const { random, checker } = this;
    const blobs = checker.blobs().filter(({ join }) => random.chance(join.length > 0 ? 0.8 : 0.05));
    const disk = random.pick(checker.head.store.disks.all).number;
    for (const kind of random.shuffled(['dropCopies', 'planCopies'] as const))
      await this.keeper.life.ports.state.change(kind, { disk, blobs });
  }

  private async readAny(): Promise<void> {
    await this.read(this.random.pick([...this.places(), drawPlace(this.random)]), this.random.chance(0.5));
  }

  private async read(place: FilePlace, isWhole: boolean): Promise<void> {
    const { keeper, random } = this;
    const { file } = await keeper.ask('find', place);
    if (file === undefined) return;
    const start = isWhole ? 0 : random.below(file.size);
    const end = isWhole ? file.size : random.whole(start, file.size);
    const expected = file.etag.slice(start, end);
    let text = '';
    for await (const bytes of keeper.read(file, { start, end })) {
      text += latin1Decode(bytes);
      require(expected.startsWith(text), 'F12', () => `a read gives ${text} for ${expected}`);
    }
    require(text === expected, 'F12', () => `a read of ${expected} ends after ${text}`);
  }

  private async list(): Promise<void> {
    const { checker, random } = this;
    const question = drawListing(random);
    const at = random.chance(0.3) ? { revision: this.pastRevision() } : undefined;
    const least = at?.revision ?? checker.seenRevision;
    const { entries, revision } = await this.keeper.ask('list', { ...question, at });
    require(revision >= least, 'F2', () => `a listing is of revision ${revision}, after ${least} was seen`);
    checker.seenRevision = Math.max(checker.seenRevision, revision);
    this.compare(question, revision, entries);
  }

  private compare(question: FileListing, revision: number, entries: readonly ListedName[]): void {
    const given = `${entries.map(describeEntry)}`;
    const expected = `${this.checker.names.list(revision, question)}`;
    require(given === expected, 'F11', () =>
      `revision ${revision} is listed as ${given}, and is ${expected}`);
  }

  /** If each page is right for its own revision, a key that stays is listed exactly once. */
  private async page(): Promise<void> {
    let question: FileListing = { ...drawListing(this.random), limit: 2 };
    for (;;) {
      const { entries, revision, isTruncated } = await this.keeper.ask('list', question);
      const rest = this.checker.names.list(revision, question);
      const isRight =
        `${entries.map(describeEntry)}` === `${rest.slice(0, 2)}` && isTruncated === rest.length > 2;
      require(isRight, 'F13', () =>
        `the page after ${question.after} has ${entries.map(describeEntry)}, of ${rest}`);
      if (!isTruncated) return;
      question = { ...question, after: entries.at(-1)!.key };
    }
  }

  private places(): FilePlace[] {
    return Array.from(this.checker.names.revisions.at(-1)!.names.keys(), (path) => {
      const [bucket, ...names] = path.split('/');
      return { bucket: bucket!, key: names.join('/') };
    });
  }

  private pastRevision(): number {
    return this.random.pick(this.checker.names.revisions.slice(-20)).revision;
  }
}
