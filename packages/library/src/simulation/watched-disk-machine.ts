/**
 * Watches a machine that keeps its state on disk. Simulated time stands still during each of its calls, and passes before and after, so
 * that crashes fall between any two calls. Streams are buffered, because the machine's end takes real time and the library's simulated time.
 */
import { clearTimeout, setTimeout } from 'node:timers';
import { isNativeError } from 'node:util/types';
import type { SeededRandom } from '@synod/simulator/random/seeded-random.ts';
import type { Awaitable, CommittedCommand, DiskMachine } from '../machine/state-machines.ts';
import { copyResult, resultRules } from '../values/results.ts';
import type { NumberedCommand } from './command-ledger.ts';
import { type KeptValue, keep, keepError } from './kept-values.ts';
import { CAUSES } from './likely-causes.ts';
import { LIBRARY_FAULT } from './machine-world.ts';
import {
  COMMAND_FAILED,
  NUMBER_BYTES,
  numberBytes,
  WatchedMachine,
  type WatchedMachineParts,
} from './watched-machine.ts';

type OnDisk = DiskMachine<unknown, unknown, unknown, unknown>;
type Batch = readonly CommittedCommand<NumberedCommand>[];

/** What a member's directory has been told. It outlives the member's starts. */
export interface StoreRecord {
  committedIndex: number;
  /** The highest index that any call has named. */
  highestIndex: number;
  /** Between `restore` and `commit`, the state need not fit its index. */
  isRestoring: boolean;
}

export interface DiskParts {
  readonly store: StoreRecord;
  readonly random: SeededRandom;
  /** Never resolves once the member has crashed. */
  readonly sleep: (milliseconds: number) => Promise<void>;
  /** The machine has returned from this function, and the library does not know yet. */
  readonly returned: (name: string) => void;
}

/** Simulated time before and after a call. */
const CALL_MS_MAX = 20;
/** Simulated time after a snapshot's first piece, in which commands change the state. */
const STREAM_MS_MAX = 500;
/** Real time after which a call counts as hung. */
const HUNG_MS = 120_000;
/** These may use the clock, for example to name a file. */
const MAY_BE_IMPURE: ReadonlySet<string> = new Set(['commit', 'snapshot', 'restore', 'close']);

export class WatchedDiskMachine
  extends WatchedMachine<OnDisk>
  implements DiskMachine<NumberedCommand, unknown, undefined, number>
{
  private readonly around: DiskParts;
  /** The machine's open snapshots, and what has been read of each. */
  private readonly streams = new Map<AsyncGenerator<Uint8Array>, Uint8Array[]>();
  /** The library's calls that have not returned. */
  private readonly pending: string[] = [];
  private isOpen = false;

  constructor(machine: OnDisk, parts: WatchedMachineParts, around: DiskParts) {
    super(machine, parts);
    this.around = around;
  }

  open(directory: string): Promise<number> {
    const { world, ledger, member } = this.parts;
    const { committedIndex, highestIndex, isRestoring } = this.around.store;
    return this.call('open', async () => {
      this.isOpen = true;
      const index = await this.machine.open(directory);
      this.filled('open', { position: ledger.positionAt(index), writer: this.machineVersion });
      if (isRestoring || typeof index !== 'number') return index;
      if (index < committedIndex || index > highestIndex)
        world.fail({
          what: `\`open\` returned index ${index} at ${member}, but ${highestIndex === 0 ? 'its directory is new' : `\`commit\` was last given ${committedIndex}`}.`,
          at: ledger.lines[ledger.positionAt(committedIndex) - 1],
          causes: index > highestIndex ? [CAUSES.shared, CAUSES.open] : [CAUSES.open, CAUSES.shared],
        });
      ledger.mayLackResults ||= index > committedIndex;
      await this.view(highestIndex === 0 ? undefined : 'open');
      return index;
    });
  }

  /** The first machine to get a command gets it alone, so that the ledger has the state after each. The others get whole batches. */
  applyBatch(batch: Batch): Promise<unknown[]> {
    return this.call('applyBatch', async () => {
      if (this.isGuarded) await this.view('shared');
      const results: unknown[] = [];
      while (results.length < batch.length && this.parts.world.failure === undefined) {
        const rest = batch.slice(results.length);
        const known = rest.findIndex(
          (_, at) => !this.parts.ledger.hasView(this.position + at + 1, this.machineVersion),
        );
        results.push(...(await this.applyPart(known < 0 ? rest : rest.slice(0, Math.max(1, known)))));
        await this.view();
      }
      return results;
    });
  }

  commit(index: number): Promise<void> {
    const { store } = this.around;
    return this.call('commit', async () => {
      await this.machine.commit(index);
      store.committedIndex = index;
      store.highestIndex = Math.max(store.highestIndex, index);
      const suspect = store.isRestoring ? 'restore' : 'commit';
      store.isRestoring = false;
      await this.view(suspect);
    });
  }

  /** Asks all queries. @returns the position, by which the client sees whether the answers were stale */
  read(): Promise<number> {
    return this.call('read', () => this.view('shared').then(() => this.position));
  }

  stateDigest(): Promise<unknown> {
    return this.call('stateDigest', () => this.machine.stateDigest?.());
  }

  async *snapshot(): AsyncGenerator<Uint8Array> {
    const stream = copiedSnapshot(this.machine);
    const pieces: Uint8Array[] = [];
    await this.call('snapshot', async () => {
      this.streams.set(stream, pieces);
      const first = await stream.next();
      if (!first.done) pieces.push(first.value);
    });
    try {
      yield Buffer.concat([this.position, this.machineVersion].map(numberBytes));
      await this.around.sleep(this.around.random.between(0, STREAM_MS_MAX));
      await this.really('snapshot', () => this.readToEnd(stream));
      yield Buffer.concat(pieces);
    } finally {
      if (this.streams.delete(stream)) await this.really('snapshot', () => stream.return(undefined));
    }
  }

  async restore(snapshot: AsyncIterable<Uint8Array>): Promise<void> {
    const bytes = await joinedPieces(snapshot);
    const pieceBytes = Math.ceil(bytes.length / this.around.random.between(1, 8));
    async function* pieces(): AsyncGenerator<Uint8Array> {
      for (let at = 2 * NUMBER_BYTES; at < bytes.length; at += pieceBytes)
        yield new Uint8Array(bytes.subarray(at, at + pieceBytes));
    }
    await this.call('restore', async () => {
      // The machine may wait for its snapshots, which nobody reads while time stands still.
      for (const stream of this.streams.keys()) await this.readToEnd(stream);
      this.around.store.isRestoring = true;
      this.filled('restore', { position: bytes.readDoubleLE(), writer: bytes.readDoubleLE(NUMBER_BYTES) });
      await this.machine.restore(pieces());
    });
  }

  /** Without a `commit` before it, this is a crash. */
  close(): Promise<void> {
    return this.really('close', async () => {
      if (!this.isOpen) return;
      this.isOpen = false;
      // A real member ignores these errors too.
      for (const stream of this.streams.keys()) await stream.return(undefined).catch(() => undefined);
      this.streams.clear();
      await this.machine.close?.();
    });
  }

  private async applyPart(batch: Batch): Promise<unknown[]> {
    const { store } = this.around;
    const unnumbered = batch.map((committed) => ({ ...committed, command: committed.command.command }));
    const [first] = unnumbered;
    store.highestIndex = Math.max(store.highestIndex, batch.at(-1)!.index);
    this.hasBatched ||= batch.length > 1;
    try {
      const results = await this.machine.applyBatch(unnumbered);
      if (results?.length !== batch.length)
        throw new Error(`it returned ${results?.length ?? 'no'} results for ${batch.length} commands`);
      return batch.map(({ command, index }, at) => {
        const result = results[at];
        const hasFailed = result instanceof Error || isNativeError(result);
        this.noteResult(command, index, hasFailed ? keepError(result) : keep(result, this.classes));
        // The result may be a part of the state, which the next part of the batch changes.
        return hasFailed ? new Error(COMMAND_FAILED) : copyResult(result, resultRules(this.classes));
      });
    } catch (error) {
      const rule =
        'It must return a result for each command, and an Error as the result of one that fails. A throw stops the member.';
      this.threw('applyBatch', error, [rule, ...this.otherCauses], first);
      throw error;
    }
  }

  private get otherCauses(): string[] {
    return [
      CAUSES[this.filledBy ?? 'shared'],
      ...(this.parts.world.plan.factories.length > 1 ? [CAUSES.releases] : []),
    ];
  }

  private async readToEnd(stream: AsyncGenerator<Uint8Array>): Promise<void> {
    for await (const piece of stream) this.streams.get(stream)!.push(piece);
    this.streams.delete(stream);
  }

  private async view(suspect?: keyof typeof CAUSES): Promise<void> {
    this.noteView(await this.values(), suspect);
    if (this.isGuarded && suspect === undefined) this.noteView(await this.values(), 'read');
    try {
      if ((await this.callInvariant()) === false) this.invariantBroke();
    } catch (error) {
      this.invariantBroke(error);
    }
  }

  private async values(): Promise<KeptValue[]> {
    const digest = await this.parts.globals.call('`stateDigest`', () => this.machine.stateDigest?.());
    const values = [keep(digest, this.classes, { isResult: false })];
    for (const query of this.parts.world.plan.queries)
      values.push(await (async () => keep(await this.answer(query), this.classes))().catch(keepError));
    return values;
  }

  private async call<Value>(name: string, work: () => Awaitable<Value>): Promise<Value> {
    const { random, sleep, returned } = this.around;
    const other = this.pending.find((pending) => pending !== 'read' || name !== 'read');
    if (other !== undefined)
      this.parts.world.fail({
        what: `${this.parts.member} called \`${name}\` during \`${other}\`.`,
        causes: [LIBRARY_FAULT],
      });
    this.pending.push(name);
    await sleep(random.skewed(0, CALL_MS_MAX));
    const value = await this.really(name, work);
    returned(name);
    await sleep(random.skewed(0, CALL_MS_MAX));
    this.pending.pop();
    return value;
  }

  private really<Value>(name: string, work: () => Awaitable<Value>): Promise<Value> {
    const { world, globals } = this.parts;
    return world.standStill(async () => {
      const hung = Promise.withResolvers<never>();
      const giveUp = (): void =>
        hung.reject(
          new Error(
            `it has not ended after ${HUNG_MS / 1000} s. No call may wait for a later call, or for a snapshot to be read`,
          ),
        );
      const timer = setTimeout(giveUp, HUNG_MS);
      try {
        return await Promise.race([
          globals.call(MAY_BE_IMPURE.has(name) ? undefined : `\`${name}\``, work),
          hung.promise,
        ]);
      } catch (error) {
        this.threw(name, error, [
          "A fault in this function. The error's `cause` has the stack.",
          ...this.otherCauses,
        ]);
        throw error;
      } finally {
        clearTimeout(timer);
      }
    });
  }
}

/** A machine may use one buffer for all pieces. */
async function* copiedSnapshot(machine: OnDisk): AsyncGenerator<Uint8Array> {
  for await (const piece of await machine.snapshot()) yield Buffer.copyBytesFrom(piece);
}

/** Node's `buffer` goes through a Blob, which may take real time. */
async function joinedPieces(stream: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const pieces: Uint8Array[] = [];
  for await (const piece of stream) pieces.push(piece);
  return Buffer.concat(pieces);
}
