/** How this member encodes the application's values at present, and what it tells the program of their losses. */
import { isDeepStrictEqual } from 'node:util';
import { toJson } from '@synod/sdk/argument-checks.ts';
import { InvalidError } from '@synod/sdk/errors.ts';
import { ClassTable, NO_CLASSES } from '../values/classes.ts';
import { decodeValue, encodeValue } from '../values/encoding.ts';
import { asJsonValue } from '../values/json-values.ts';
import { copyResult, resultRules } from '../values/results.ts';
import { refuseOpaque, type ValueLoss, type ValueRules } from '../values/shapes.ts';
import type { Application } from './application.ts';
import { type Abilities, CLASS, type ClusterRecord, EXACT_VALUES } from './cluster-record.ts';

export class MachineValues {
  private readonly application: Application;
  private readonly record: ClusterRecord;
  private readonly warn: (message: string) => void;
  private readonly commandRules: ValueRules;
  private readonly resultRules: ValueRules;
  private cached = { features: undefined as unknown, rules: resultRules(NO_CLASSES) };

  constructor(application: Application, record: ClusterRecord, warn: (message: string) => void) {
    const { classes } = application;
    this.application = application;
    this.record = record;
    this.warn = warn;
    this.commandRules = {
      classes,
      onLoss: (loss) => {
        refuseOpaque(loss);
        warn(`A command has ${loss.what}. Submit plain data, or give the class in \`valueClasses\`.`);
      },
    };
    this.resultRules = {
      ...resultRules(classes),
      onLoss: ({ kind, what }) => {
        if (kind !== 'changed')
          warn(`A result has ${what}. Return plain data, or give the class in \`valueClasses\`.`);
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
    const { features } = this.record;
    if (this.cached.features !== features) {
      const used = [...this.application.classes.byName].filter(([name]) => features.includes(CLASS + name));
      this.cached = { features, rules: { classes: new ClassTable(used), onLoss: () => undefined } };
    }
    return this.cached.rules;
  }

  /** @param lost is told of a loss that no `load` can make up for */
  stateRules(lost: (why: InvalidError) => void = () => undefined): ValueRules {
    const onLoss = (loss: ValueLoss): void => {
      const found = `The result of \`save\` has ${loss.what}`;
      const remedy = this.remedyFor(loss);
      if (loss.kind === 'changed') this.warn(`${found}. ${remedy} Until then, \`load\` must rebuild it.`);
      else if (this.record.rebuiltClasses.includes(loss.type))
        this.warn(`${found}. \`load\` must rebuild them, or they are lost. ${remedy}`);
      else {
        this.warn(
          `${found}. So the state is not saved: the log grows, and there are no snapshots or backups. ${remedy}`,
        );
        lost(new InvalidError(found, remedy));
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
      if (loss.kind !== 'changed') throw new InvalidError(found, `Nothing was sent. ${this.remedyFor(loss)}`);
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
    return copyResult(value, this.resultRules);
  }

  private remedyFor({ kind, type }: ValueLoss): string {
    if (kind === 'opaque' || type === 'function' || type === 'symbol')
      return 'Use only data, or classes that `valueClasses` can store.';
    const isWaiting = [...this.application.classes.byName].some(
      ([name, rules]) =>
        (rules.type.prototype as object).constructor.name === type &&
        !this.quietRules.classes.byName.has(name),
    );
    if (isWaiting) return 'Give all members that class in `valueClasses`, and finish the upgrade.';
    return `Give the machine \`valueClasses: { ${type}${kind === 'private' ? `: { type: ${type}, save, load }` : ''} }\`.`;
  }
}
