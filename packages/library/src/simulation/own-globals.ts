/**
 * Gives the code of each simulated member a clock and random numbers of its own. All members run in the same real millisecond, so the
 * real clock would hide a `Date.now()` in `apply`. Other code in the process keeps the real ones.
 */
import { AsyncLocalStorage } from 'node:async_hooks';

export interface OwnGlobals {
  /** @param source what the code called, such as `Date.now()` */
  nowMs(source: string): number;
  random(): number;
}

const current = new AsyncLocalStorage<OwnGlobals>();
/** Runs may overlap. The last one to end puts the globals back. */
let runs = 0;
let undo: (() => void)[] = [];

/** The globals also hold for what `call` awaits. It needs `divertGlobals`. */
export function withGlobals<Value>(globals: OwnGlobals, call: () => Value): Value {
  return current.run(globals, call);
}

/** @returns the function that ends the diversion */
export function divertGlobals(): () => void {
  if (runs++ === 0) undo = replaceGlobals();
  return () => {
    if (--runs > 0) return;
    for (const putBack of undo) putBack();
    current.disable();
  };
}

function replaceGlobals(): (() => void)[] {
  const { now } = Date;
  const { random } = Math;
  const elapsed = performance.now.bind(performance);
  const nowMs = (source: string): number | undefined => current.getStore()?.nowMs(source);
  const OwnDate = new Proxy(Date, {
    construct: (Real, given, target) =>
      Reflect.construct(Real, given.length > 0 ? given : [nowMs('new Date()') ?? now()], target),
    apply: (Real) => new Real(nowMs('Date()') ?? now()).toString(),
  });
  return [
    replace(Date, 'now', () => nowMs('Date.now()') ?? now()),
    replace(Date.prototype, 'constructor', OwnDate),
    replace(globalThis, 'Date', OwnDate),
    replace(Math, 'random', () => current.getStore()?.random() ?? random()),
    replace(performance, 'now', () => nowMs('performance.now()') ?? elapsed()),
  ];
}

function replace(owner: object, name: string, value: unknown): () => void {
  const before = Object.getOwnPropertyDescriptor(owner, name);
  Object.defineProperty(owner, name, { value, configurable: true, writable: true });
  return () =>
    before === undefined ? Reflect.deleteProperty(owner, name) : Object.defineProperty(owner, name, before);
}
