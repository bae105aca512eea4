/**
 * Settings that a fleet shares. Each setting has one key with a JSON value. The caller's validator checks them all together, so
 * `value` is always complete and valid: after an invalid write it keeps the last valid settings, and `problem` says what is wrong.
 */

import type { StandardSchemaV1 } from '@standard-schema/spec';
import { toJson } from './argument-checks.ts';
import { Cache } from './cache.ts';
import type { Cancellable } from './cancellation.ts';
import { InvalidError, SynodError } from './errors.ts';
import { history } from './history.ts';
import { notify } from './listeners.ts';
import { op } from './operations.ts';
import type { Requests } from './requests.ts';
import type { StoredValue } from './stored-value.ts';
import { type Condition, transact, when } from './transaction.ts';

type Settings = Readonly<Record<string, unknown>>;

/** A change made by one write, which may set several settings. */
export interface SettingsChange {
  readonly revision: number;
  /** Values by the setting's name. Undefined: not set. */
  readonly before: Settings;
  readonly after: Settings;
}

/** `set` gives up after this number of conflicts with other writers. */
const CONFLICTS_MAX = 10;
/** Below etcd's default limit of 128 conditions per transaction. */
const CONDITIONS_MAX = 100;

/** Live settings, made by `synod.configuration()`. `value` always has the type of the validator. */
export class Configuration<Schema extends StandardSchemaV1> implements AsyncDisposable {
  private invalid: InvalidError | undefined = undefined;
  private current: StandardSchemaV1.InferOutput<Schema> | undefined = undefined;
  private readonly requests: Requests;
  private readonly prefix: string;
  private readonly schema: Schema;
  private readonly cache: Cache;
  private readonly listeners = new Set<(value: StandardSchemaV1.InferOutput<Schema>) => void>();
  /** Validators may be asynchronous, so changes are checked one after the other. */
  private checking: Promise<void> = Promise.resolve();

  private constructor(
    requests: Requests,
    prefix: string,
    { schema, cache }: { schema: Schema; cache: Cache },
  ) {
    this.requests = requests;
    this.prefix = prefix;
    this.schema = schema;
    this.cache = cache;
  }

  /** @internal @throws InvalidError if the existing settings are invalid */
  static async open<Schema extends StandardSchemaV1>(
    requests: Requests,
    prefix: string,
    schema: Schema,
    options: Cancellable,
  ): Promise<Configuration<Schema>> {
    const cache = await Cache.open(requests, { prefix }, options);
    const configuration = new Configuration(requests, prefix, { schema, cache });
    const first = configuration.checked(configuration.settings()).then((value) => {
      configuration.current = value;
    });
    // Changes that arrive during the first check are checked after it.
    configuration.checking = first.catch(() => undefined);
    cache.onChange(() => {
      configuration.checking = configuration.checking.then(() => configuration.look());
    });
    try {
      await first;
    } catch (error) {
      cache.close();
      throw error;
    }
    return configuration;
  }

  /** Why `value` is out of date: the cluster's settings are invalid, or cannot be followed. Undefined again when the cause is gone. */
  get problem(): SynodError | undefined {
    return this.cache.failure ?? this.invalid;
  }

  /** The last settings that passed the validator. */
  get value(): StandardSchemaV1.InferOutput<Schema> {
    return this.current as StandardSchemaV1.InferOutput<Schema>;
  }

  /** Calls the listener with each new valid value. @returns a function that removes the listener */
  onChange(listener: (value: StandardSchemaV1.InferOutput<Schema>) => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  /**
   * Changes some settings atomically; undefined removes a setting. All settings together must pass the validator. If another
   * client changes a setting at the same time, validates again with its change instead of overwriting it.
   * @throws InvalidError
   */
  async set(
    changes: Partial<StandardSchemaV1.InferInput<Schema>> & object,
    options: Cancellable = {},
  ): Promise<void> {
    const texts = Object.entries(changes).map(([name, setting]) => ({
      name,
      text: setting === undefined ? undefined : toJson(`The setting '${name}'`, setting),
    }));
    for (let conflicts = 0; conflicts < CONFLICTS_MAX; conflicts++) {
      const next = { ...this.settings() };
      // The validator gets what every process will read: a Date, for instance, becomes a text.
      for (const { name, text } of texts)
        if (text === undefined) delete next[name];
        else next[name] = JSON.parse(text);
      // Created before the check, because the copy may change during it.
      const conditions = this.asSeen(Object.keys(changes));
      await this.checked(next);
      const { succeeded } = await transact(
        this.requests,
        {
          if: conditions,
          do: texts.map(({ name, text }) =>
            text === undefined ? op.delete(this.prefix + name) : op.put(this.prefix + name, text),
          ),
        },
        options,
      );
      const refreshed = this.cache.refresh(options);
      // The change is made. If the copy cannot be refreshed now, it follows later.
      await (succeeded ? refreshed.catch(() => undefined) : refreshed);
      await this.checking;
      if (succeeded) return;
    }
    throw new SynodError(
      'EXHAUSTED',
      `The settings below '${this.prefix}' changed ${CONFLICTS_MAX} times while they were being set`,
      'Find out which client keeps writing them.',
    );
  }

  /** The changes since the last compaction, newest first. */
  async history(options: Cancellable = {}): Promise<readonly SettingsChange[]> {
    const byRevision = new Map<number, { before: Record<string, unknown>; after: Record<string, unknown> }>();
    for await (const { key, revision, entry, previous } of history(
      this.requests,
      { prefix: this.prefix },
      options,
    )) {
      const change = byRevision.get(revision) ?? { before: {}, after: {} };
      byRevision.set(revision, change);
      const name = key.slice(this.prefix.length);
      change.before[name] = previous && settingOf(previous);
      change.after[name] = entry && settingOf(entry);
    }
    return [...byRevision].map(([revision, change]) => ({ revision, ...change })).reverse();
  }

  /** Reverts the latest change. That is a change too, so a second call reverts the first. @returns false if there is none */
  async undo(options: Cancellable = {}): Promise<boolean> {
    const [latest] = await this.history(options);
    if (latest === undefined) return false;
    await this.set(latest.before as Partial<StandardSchemaV1.InferInput<Schema>> & object, options);
    return true;
  }

  close(): void {
    this.cache.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.close();
    return Promise.resolve();
  }

  private settings(): Settings {
    return Object.fromEntries(
      [...this.cache].map((entry) => [entry.key.slice(this.prefix.length), settingOf(entry)]),
    );
  }

  /**
   * Conditions that hold while no setting has changed since this copy. Detecting a deletion takes a condition on the deleted key
   * itself. If there are more settings than a transaction can check, only deletions of the settings being written are detected.
   */
  private asSeen(names: readonly string[]): readonly Condition[] {
    const entries = [...this.cache];
    const checked =
      entries.length <= CONDITIONS_MAX
        ? entries
        : entries.filter(({ key }) => names.includes(key.slice(this.prefix.length)));
    const noneIsNewer = when({ prefix: this.prefix }).revision(this.cache.revision + 1, 'below');
    return [noneIsNewer, ...checked.map(({ key, revision }) => when(key).revision(revision))];
  }

  private async checked(settings: Settings): Promise<StandardSchemaV1.InferOutput<Schema>> {
    const result = await this.validated(settings);
    if (result.issues === undefined) return result.value as StandardSchemaV1.InferOutput<Schema>;
    const issues = result.issues.map(({ message, path = [] }) => {
      const place = path.map((part) => String(typeof part === 'object' ? part.key : part)).join('.');
      return place === '' ? message : `${place}: ${message}`;
    });
    throw new InvalidError(
      `The settings below '${this.prefix}' are not valid (${issues.join('; ')})`,
      'Correct these settings, or the schema.',
    );
  }

  /** @throws InvalidError if the validator itself fails */
  private async validated(settings: Settings) {
    try {
      return await this.schema['~standard'].validate(settings);
    } catch (error) {
      throw new InvalidError(
        `The validator of the settings below '${this.prefix}' failed: ${error instanceof Error ? error.message : error}`,
        'Correct the schema.',
        { cause: error },
      );
    }
  }

  private async look(): Promise<void> {
    try {
      this.current = await this.checked(this.settings());
      this.invalid = undefined;
      notify(this.listeners, this.value);
    } catch (error) {
      if (!(error instanceof InvalidError)) throw error;
      this.invalid = error;
    }
  }
}

/** Parses the value as JSON. If it is not JSON, returns the text, so that `synod put app/colour red` works. */
function settingOf(entry: StoredValue): unknown {
  try {
    return entry.json();
  } catch {
    return entry.value;
  }
}
