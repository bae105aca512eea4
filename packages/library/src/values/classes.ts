/** The classes whose instances keep their class in the log, in snapshots and in results. */
import { InvalidError } from '@synod/sdk/errors.ts';

/** A class whose instances have all their state in enumerable fields. They come back without a call of the constructor. */
export interface ValueClass<Instance = unknown> {
  readonly prototype: Instance;
}

/** For a class with private fields, or with state that is no data. An instance must not be part of a cycle. */
export interface ClassCodec<Instance = never, Saved = never> {
  /** The class. */
  readonly type: ValueClass;
  /** The state of the instance, as a value. */
  save(instance: Instance): unknown;
  /** Makes an instance from what `save` returned. */
  load(saved: Saved): object;
}

/** For such a class whose instances may be part of a cycle. */
export interface CyclicClassCodec<Instance = never, Saved = never> {
  /** The class. */
  readonly type: ValueClass;
  /** The state of the instance, as a value. */
  save(instance: Instance): unknown;
  /** Makes an empty instance. */
  create(): object;
  /** Gives it what `save` returned. The objects of the cycle may still be incomplete, so keep them without reading them. */
  fill(instance: Instance, saved: Saved): void;
}

/** By the name that is stored with each instance. */
export type ValueClasses = Readonly<Record<string, ValueClass | ClassCodec | CyclicClassCodec>>;

export type ClassRules = (ClassCodec<object, unknown> | CyclicClassCodec<object, unknown>) & {
  readonly isByFields?: true;
};

export class ClassTable {
  readonly byName: ReadonlyMap<string, ClassRules>;
  /** By prototype. */
  readonly names: ReadonlyMap<unknown, string>;
  /** The prototypes of the classes without a codec. */
  readonly byFields: ReadonlySet<unknown>;

  constructor(classes: Iterable<readonly [string, ClassRules]> = []) {
    this.byName = new Map(classes);
    this.names = new Map([...this.byName].map(([name, { type }]) => [type.prototype, name]));
    this.byFields = new Set(
      [...this.byName.values()].filter(({ isByFields }) => isByFields).map(({ type }) => type.prototype),
    );
  }
}

export const NO_CLASSES = new ClassTable();

/** @throws InvalidError */
export function classTableOf(classes: ValueClasses = {}): ClassTable {
  if (Object(classes) !== classes || Array.isArray(classes))
    throw new InvalidError('`valueClasses` is no object', 'Give each class under a name: { Room, Booking }.');
  return new ClassTable(Object.entries(classes).map(([name, given]) => [name, rulesOf(name, given)]));
}

function rulesOf(name: string, given: ValueClasses[string]): ClassRules {
  const has = (...names: string[]): boolean => names.every((one) => typeof Object(given)[one] === 'function');
  if (typeof given === 'function' && (given as ValueClass).prototype !== undefined)
    return byFields(name, given);
  if (has('type', 'save') && (has('load') || has('create', 'fill'))) return given as ClassRules;
  throw new InvalidError(
    `\`valueClasses.${name}\` is neither a class nor a whole codec`,
    'Give the class, or { type, save, load }, or { type, save, create, fill }.',
  );
}

const WITH_SLOTS = [Map, Set, Array, Date, RegExp, Uint8Array];

export function needsCodec(prototype: object): boolean {
  return hasPrivateState(prototype) || WITH_SLOTS.some((base) => prototype instanceof base);
}

function byFields(name: string, type: ValueClass): ClassRules {
  const prototype = type.prototype as object;
  if (needsCodec(prototype))
    throw new InvalidError(
      `\`valueClasses.${name}\` has private fields, or extends a built-in class`,
      `Say how it is stored: ${name}: { type: ${name}, save, load }.`,
    );
  const isError = prototype instanceof Error;
  return {
    type,
    isByFields: true,
    save: (instance) => (isError ? { ...instance, message: (instance as Error).message } : { ...instance }),
    create: () => (isError ? Object.setPrototypeOf(new Error(), prototype) : Object.create(prototype)),
    fill(instance, saved) {
      for (const [key, value] of Object.entries(saved as object))
        setField(instance, key, value, !(isError && key === 'message'));
    },
  };
}

/** An assignment would call an inherited setter, such as that of `__proto__`. */
export function setField(object: object, key: string, value: unknown, enumerable = true): void {
  if (enumerable && !(key in object)) (object as Record<string, unknown>)[key] = value;
  else Object.defineProperty(object, key, { value, enumerable, writable: true, configurable: true });
}

const privateStates = new WeakMap<object, boolean>();

/** No reflection shows private fields, so this reads the source of the class and of its bases. */
export function hasPrivateState(prototype: object | null): boolean {
  if (prototype === null) return false;
  const known = privateStates.get(prototype);
  if (known !== undefined) return known;
  const type: unknown = prototype.constructor;
  const found =
    (typeof type === 'function' && usesPrivateField(Function.prototype.toString.call(type))) ||
    hasPrivateState(Object.getPrototypeOf(prototype));
  privateStates.set(prototype, found);
  return found;
}

/** Private methods, accessors and static fields hold no state of an instance. Compilers for older targets call a helper instead. */
function usesPrivateField(source: string): boolean {
  const stateless = source.matchAll(/\bstatic\s*(#[\w$]+)|(?<!\.)(#[\w$]+)\s*\(/g);
  const ignored = new Set(Array.from(stateless, ([, field, method]) => field ?? method));
  return (
    Array.from(source.matchAll(/[\w$)\]]\??\.(#[\w$]+)/g)).some(([, name]) => !ignored.has(name)) ||
    /\b_+(classPrivateField(Get|Set|InitSpec)|private(Add|Get|Set))\w*\(this,(?!\s*[\w$]*_instances\b)/.test(
      source,
    )
  );
}
