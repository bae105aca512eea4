/** The calls into an application's machine. Both kinds get one shape, and an error names the function that threw it. */
import { isAsyncFunction, isNativeError, isUint8Array } from 'node:util/types';
import { DiskFailure, MalformedBytes } from '@synod/consensus';
import { checkChoice, checkWhole } from '@synod/sdk/argument-checks.ts';
import { ClosedError, InvalidError } from '@synod/sdk/errors.ts';
import { type ClassTable, classTableOf } from '../values/classes.ts';
import type { OpenedImage, Pieces } from './images.ts';
import { PIECE_BYTES } from './limits.ts';
import type { CommandOutcome } from './remembered-ids.ts';
import type { Awaitable, CommittedCommand, DiskMachine, MachineFunctions } from './state-machines.ts';

type InMemory = MachineFunctions<unknown, unknown, unknown, unknown, unknown>;
type OnDisk = DiskMachine<unknown, unknown, unknown, unknown>;
export type AnyMachine = InMemory | OnDisk;

export type FreshOutcome = Exclude<CommandOutcome, { kind: 'gone' }>;

const IN_MEMORY = ['apply', 'read', 'save', 'load'];
const ON_DISK = ['open', 'applyBatch', 'commit', 'read', 'snapshot', 'restore'];

export function isOnDisk(machine: AnyMachine): machine is OnDisk {
  // A class may have further methods of any name.
  return 'applyBatch' in machine && !IN_MEMORY.every((name) => name in machine);
}

/** Without this check, a missing `snapshot` would show only when a member is replaced. @throws InvalidError */
export function checkMachine(machine: AnyMachine): void {
  if (Object(machine) !== machine)
    throw new InvalidError(`The machine is ${machine}`, `Give an object with ${IN_MEMORY.join(', ')}.`);
  const names = isOnDisk(machine) ? ON_DISK : IN_MEMORY;
  const missing = names.find((name) => typeof Reflect.get(machine, name) !== 'function');
  if (missing !== undefined)
    throw new InvalidError(`The function \`${missing}\` is missing`, `Give all of ${names.join(', ')}.`);
  const waiting = IN_MEMORY.find((name) => isAsyncFunction(Reflect.get(machine, name)));
  if (waiting !== undefined && !isOnDisk(machine))
    throw new InvalidError(
      `The function \`${waiting}\` is asynchronous`,
      `Remove \`async\`, or write a DiskMachine, which has ${ON_DISK.join(', ')}.`,
    );
  checkWhole('machineVersion', machine.machineVersion, 1, Number.MAX_SAFE_INTEGER);
  checkChoice('valueFormat', machine.valueFormat, ['exact', 'json']);
  if (classTableOf(machine.valueClasses).names.size > 0 && machine.valueFormat === 'json')
    throw new InvalidError(
      "JSON keeps no classes, but the machine has `valueClasses` and `valueFormat: 'json'`",
      'Leave one of them out.',
    );
  const { commandCodec: codec } = machine;
  if (codec !== undefined && (typeof codec?.encode !== 'function' || typeof codec.decode !== 'function'))
    throw new InvalidError('`commandCodec` is incomplete', 'Give it the functions `encode` and `decode`.');
}

export class Application {
  readonly machine: AnyMachine;
  readonly version: number;
  readonly classes: ClassTable;
  /** Undefined: as the cluster has them. */
  readonly values: 'exact' | 'json' | undefined;
  /** One of the two is defined. */
  readonly onDisk: OnDisk | undefined;
  private readonly inMemory: InMemory | undefined;
  /** Ends each snapshot that is being read. */
  private readonly streams = new Set<() => Promise<void>>();
  private isOpen = false;

  constructor(machine: AnyMachine) {
    this.machine = machine;
    this.version = machine.machineVersion ?? 1;
    this.classes = classTableOf(machine.valueClasses);
    this.values = this.classes.names.size > 0 ? 'exact' : machine.valueFormat;
    if (isOnDisk(machine)) this.onDisk = machine;
    else this.inMemory = machine;
  }

  /** @returns the index that the machine has by itself */
  async open(directory: string): Promise<number> {
    if (this.onDisk === undefined) return 0;
    const index = await called('open', () => this.onDisk!.open(directory));
    this.isOpen = true;
    if (Number.isSafeInteger(index) && index >= 0) return index;
    throw new InvalidError(
      `The machine's \`open\` returned ${index}, of type ${typeof index}`,
      'Return the number that `commit` was last given, or 0.',
    );
  }

  /** A result may be a part of the state. So `each` sees it before the next command changes the state, if the machine allows that. */
  async apply(
    batch: readonly CommittedCommand<unknown>[],
    each: (outcome: FreshOutcome, at: number) => void,
  ) {
    if (this.onDisk === undefined) {
      for (let at = 0; at < batch.length; at++) each(this.applyOne(batch[at]!), at);
      return;
    }
    const count = batch.length;
    const results = await called(
      'applyBatch',
      () => this.onDisk!.applyBatch(batch),
      ` from index ${batch[0]!.index} on`,
    );
    if (results?.length !== count)
      throw new InvalidError(
        `The machine's \`applyBatch\` returned ${results?.length ?? 'no'} results for ${count} commands`,
        'Return an array with a result for each command.',
      );
    for (const [at, value] of results.entries())
      each({ kind: value instanceof Error || isNativeError(value) ? 'thrown' : 'done', value }, at);
  }

  private applyOne(committed: CommittedCommand<unknown>): FreshOutcome {
    try {
      return { kind: 'done', value: this.inMemory!.apply(committed.command, committed) };
    } catch (error) {
      return { kind: 'thrown', value: error };
    }
  }

  commit(index: number): Promise<void> {
    return called('commit', () => this.onDisk?.commit(index));
  }

  /** Only for a machine in memory. */
  async save(): Promise<unknown> {
    const saved = await called('save', () => this.inMemory!.save());
    if (saved === undefined) throw new InvalidError('`save` returned nothing', 'Return the whole state.');
    return saved;
  }

  /** Only for a machine on disk. Resolves when the first piece has come. Whoever stops reading early calls `end`. */
  async snapshot(): Promise<{ readonly pieces: Pieces; end(): Promise<void> }> {
    const source = bytesOf(await called('snapshot', () => this.onDisk!.snapshot()));
    const next = (): Promise<IteratorResult<Uint8Array>> => called('snapshot', () => source.next());
    const first = await next();
    const { streams } = this;
    const end = async (): Promise<void> => {
      // Nobody wants the rest of this snapshot, or its error.
      if (streams.delete(end)) await source.return(undefined).catch(() => undefined);
    };
    streams.add(end);
    async function* pieces(): AsyncGenerator<Uint8Array> {
      for (let step = first; !step.done; step = await next()) yield step.value;
      // A stream that was ended early must not look complete.
      if (!streams.delete(end))
        throw new ClosedError('The member was closed during a snapshot', 'Open it again.');
    }
    return { pieces: pieces(), end };
  }

  /** Only for a machine in memory. */
  load(saved: unknown): Promise<void> {
    return called('load', () => this.inMemory!.load(saved));
  }

  /** Only for a machine on disk. */
  async restore(image: OpenedImage): Promise<void> {
    await called('restore', () => this.onDisk!.restore(image.stream));
    await image.finish();
    await this.commit(image.head.index);
  }

  get isDigestWhole(): boolean {
    return this.inMemory !== undefined && this.machine.stateDigest === undefined;
  }

  /** The value of which members compare a digest, or undefined. */
  digested(): Promise<unknown> {
    return this.isDigestWhole ? this.save() : called('stateDigest', () => this.machine.stateDigest?.());
  }

  async close(): Promise<void> {
    await Promise.all([...this.streams].map((end) => end()));
    if (!this.isOpen) return;
    this.isOpen = false;
    await called('close', () => this.onDisk?.close?.());
  }
}

async function* bytesOf(stream: Pieces): AsyncGenerator<Uint8Array> {
  for await (const piece of stream) {
    if (!isUint8Array(piece))
      throw new Error(`its stream has a piece of type ${typeof piece}, not a Uint8Array`);
    for (let at = 0; at === 0 || at < piece.length; at += PIECE_BYTES)
      yield piece.subarray(at, at + PIECE_BYTES);
  }
}

async function called<Value>(name: string, call: () => Awaitable<Value>, where = ''): Promise<Value> {
  try {
    return await call();
  } catch (cause) {
    // The stream that `restore` reads has thrown these.
    if (cause instanceof MalformedBytes || cause instanceof DiskFailure) throw cause;
    throw new InvalidError(
      `The machine's \`${name}\` failed${where}: ${(cause as Error | undefined)?.message ?? cause}`,
      name === 'snapshot'
        ? 'Remove the cause.'
        : 'Remove the cause, and open the member again. Its log has every command.',
      { cause },
    );
  }
}
