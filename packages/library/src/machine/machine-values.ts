/** How this member encodes the application's values at present, and what it tells the program of their losses. */
import { isDeepStrictEqual } from 'node:util';
import { toJson } from '@synod/sdk/argument-checks.ts';
import { InvalidError } from '@synod/sdk/errors.ts';
import { ClassTable, NO_CLASSES, needsCodec } from '../values/classes.ts';
import { decodeValue, encodeValue } from '../values/encoding.ts';
import { asJsonValue } from '../values/json-values.ts';
import { copyResult, resultRules } from '../values/results.ts';
import { refuseOpaque, type ValueLoss, type ValueRules } from '../values/shapes.ts';
import type { Application } from './application.ts';
import { type Abilities, CLASS, type ClusterRecord, EXACT_VALUES } from './cluster-record.ts';
import { DOUBTFUL_STATE_LOG_BYTES } from './limits.ts';

const NOT_SAVED = 'So the state is not saved: the log grows, and there are no snapshots or backups.';
const SAVED_LATE = `Unless \`load\` can rebuild that, backups lose data, and so does a restart once the log has grown by up to ${DOUBTFUL_STATE_LOG_BYTES / 2 ** 20} MiB.`;

export class MachineValues {
  private readonly application: Application;
  private readonly record: ClusterRecord;
  private readonly warn: (message: string) => void;
  private readonly commandRules: ValueRules;
  private readonly resultRules: ValueRules;
  /** The result that is being copied has a part that only `structuredClone` knows. */
  private hasBuiltIn = false;
  private cached = { usedClasses: undefined as unknown, rules: resultRules(NO_CLASSES) };

  constructor(application: Application, record: ClusterRecord, warn: (message: string) => void) {
    const { classes } = application;
    this.application = application;
    this.record = record;
    this.warn = warn;
    this.commandRules = {
      classes,
      onLoss: (loss) => {
        refuseOpaque(loss);
        warn(`A command has ${loss.what}. ${this.remedyFor(loss)}`);
      },
    };
    this.resultRules = {
      ...resultRules(classes),
      onLoss: (loss) => {
        if (loss.kind === 'builtIn' && classes.names.size === 0) this.hasBuiltIn = true;
        else if (loss.kind !== 'changed') warn(`A result has ${loss.what}. ${this.remedyFor(loss)}`);
      },
    };
  }

  /** What this member announces. */
  get abilities(): Abilities {
    const { version, machine, classes, values } = this.application;
    const features = [
      ...Array.from(classes.byName.keys(), (name) => CLASS + name),
      ...(values === 'exact' ? [EXACT_VALUES] : []),
    ];
    return { version, hasCodec: machine.commandCodec !== undefined, features: features.sort() };
  }

  /** With the classes that all members have. */
  get quietRules(): ValueRules {
    const { usedClasses } = this.record;
    if (this.cached.usedClasses !== usedClasses) {
      const used = [...this.application.classes.byName].filter(([name]) => usedClasses.includes(name));
      this.cached = { usedClasses, rules: { classes: new ClassTable(used), onLoss: () => undefined } };
    }
    return this.cached.rules;
  }

  /** @param lost is told of a part that `load` will not get. Unless `isCertain`, the part may be a cache that `load` rebuilds */
  stateRules(lost: (why: InvalidError, isCertain: boolean) => void = () => undefined): ValueRules {
    const told = new Set<unknown>();
    const onLoss = (loss: ValueLoss): void => {
      if (told.has(loss.prototype ?? loss.what)) return;
      told.add(loss.prototype ?? loss.what);
      const found = `The result of \`save\` has ${loss.what}`;
      const remedy = this.remedyFor(loss);
      // The other members list this class, so their `load` expects instances.
      const isListedElsewhere = this.lackingKeysOf(loss.prototype).length > 0;
      if (!isListedElsewhere && (loss.kind === 'changed' || loss.kind === 'builtIn'))
        this.warn(`${found}. So \`load\` must rebuild it. For later snapshots: ${remedy}`);
      else {
        // A program without `valueClasses` may be older than that setting, and have only a cache in private fields. It must go on working.
        const isCertain =
          isListedElsewhere || loss.kind === 'opaque' || this.application.machine.valueClasses !== undefined;
        this.warn(`${found}. ${isCertain ? NOT_SAVED : SAVED_LATE} ${remedy}`);
        lost(new InvalidError(found, remedy), isCertain);
      }
    };
    return { classes: this.quietRules.classes, onLoss };
  }

  /** What `load` gets. */
  forLoad(saved: unknown, hasJsonValues = false): unknown {
    const { values = hasJsonValues ? 'json' : 'exact' } = this.application;
    return values === 'json' ? asJsonValue(saved) : saved;
  }

  /** @throws InvalidError */
  encodeCommand(command: unknown): Uint8Array {
    return encodeValue(command, this.commandRules);
  }

  /** The command in the form that all members understand now. @throws InvalidError */
  forSending(bytes: Uint8Array): Uint8Array {
    const { classes, values } = this.application;
    const isJson = values === 'json' || this.record.hasJsonValues;
    const used = this.quietRules.classes;
    if (!isJson && used.names.size === classes.names.size) return bytes;
    const command = decodeValue(bytes, classes);
    const onLoss = (loss: ValueLoss): void => {
      const found = `A command has ${loss.what}`;
      if (loss.kind === 'private') throw new InvalidError(found, `Nothing was sent. ${this.remedyFor(loss)}`);
      this.warn(`${found}. ${this.remedyFor(loss)}`);
    };
    const understood = encodeValue(command, { classes: used, onLoss });
    return isJson ? encodeValue(asJsonValue(decodeValue(understood))) : understood;
  }

  /** For a release that knows only JSON. @throws InvalidError */
  asJson(bytes: Uint8Array): Uint8Array {
    const command = decodeValue(bytes, this.application.classes);
    const json = toJson('Some members run a release that knows only JSON, and the command', command);
    if (!isDeepStrictEqual(JSON.parse(json), command))
      this.warn(
        'A command has a value that JSON changes, and some members run a release that knows only JSON.',
      );
    return Buffer.from(json);
  }

  /** A command that was applied must not look as if it had failed. So a result that cannot be read becomes undefined. */
  resultOf(value: unknown): unknown {
    try {
      return this.answerOf(value);
    } catch (error) {
      this.warn(
        `A result of \`apply\` cannot be copied, so \`submit\` resolves with undefined: ${String(error)}`,
      );
      return undefined;
    }
  }

  answerOf(value: unknown): unknown {
    this.hasBuiltIn = false;
    const copy = copyResult(value, this.resultRules);
    try {
      return this.hasBuiltIn ? structuredClone(value) : copy;
    } catch {
      return copy;
    }
  }

  private remedyFor({ kind, prototype }: ValueLoss): string {
    if (prototype === undefined || kind === 'opaque' || kind === 'builtIn')
      return 'Use only data, or classes that `valueClasses` can store.';
    const { classes } = this.application;
    const type = prototype.constructor?.name;
    const keys = this.lackingKeysOf(prototype);
    if (keys.length > 0)
      return `The cluster uses the key ${keys.join(' or ')}, which this machine lacks. List the class under that key in \`valueClasses\`.`;
    if (classes.names.has(prototype))
      return 'Give all members that class in `valueClasses`, and finish the upgrade.';
    const isByFields = !needsCodec(prototype) && !('toJSON' in prototype);
    return `Give the machine \`valueClasses: { ${type}${isByFields ? '' : `: { type: ${type}, save, load }`} }\`.`;
  }

  /** The keys under which the other members may have this class. */
  private lackingKeysOf(prototype: object | undefined): string[] {
    const { byName, names } = this.application.classes;
    return this.record.usedClasses.filter(
      (key) => !byName.has(key) && (names.has(prototype) || key === prototype?.constructor?.name),
    );
  }
}
