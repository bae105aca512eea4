/** The states of all modules in one machine. A module is opened and loaded after those that it needs. */
import { assert } from '@synod/consensus';
import type { Backend, BackendReader, RowCache } from '../backend/backend.ts';
import { inStrides, type LoadSteps } from '../state/load-steps.ts';
import type { StateChanges } from '../state/state-changes.ts';
import type { StateHash } from '../state/state-hash.ts';
import type {
  ModuleState,
  StateCommand,
  StateHost,
  StateModule,
  StateResult,
} from '../state/state-module.ts';
import type { MemberFacts } from '../state/values.ts';
import type { StateModules } from './registry.ts';

/** The steps in one turn while the state is dropped. With single steps, a busy thread would make the readers wait far longer. */
const UNLOADED_STRIDE = 8;

type AnyState = ModuleState<StateCommand, StateResult>;

export interface OpenedModule {
  readonly module: StateModule;
  readonly state: AnyState;
}

export interface ModuleParts {
  readonly backend: Backend;
  readonly changes: StateChanges;
  readonly founders: readonly MemberFacts[];
}

export class OpenedModules {
  private readonly modules: StateModules;
  private readonly backend: Backend;
  /** By name. A module comes after those whose state it needs. */
  private readonly opened = new Map<string, OpenedModule>();
  /** True from `unload` until the next load is in force. */
  isUnloaded = false;

  constructor(modules: StateModules, parts: ModuleParts) {
    this.modules = modules;
    this.backend = parts.backend;
    const host: StateHost = {
      ...parts,
      state: (module) => {
        this.open(module as unknown as StateModule, host);
        return this.state(module);
      },
    };
    for (const module of modules.list) this.open(module, host);
  }

  private open(module: StateModule, host: StateHost): void {
    if (!this.opened.has(module.name)) this.opened.set(module.name, { module, state: module.open(host) });
  }

  named(name: string): OpenedModule {
    const opened = this.opened.get(name);
    assert(opened !== undefined, `the state has a module ${name}`);
    return opened;
  }

  state<Command extends StateCommand, Result extends StateResult, State extends ModuleState<Command, Result>>(
    module: StateModule<Command, Result, State>,
  ): State {
    return this.named(module.name).state as unknown as State;
  }

  load(): void {
    for (const { state } of this.opened.values()) state.load();
    this.isUnloaded = false;
  }

  /** See `ModuleState.unload`. */
  unload(): void {
    if (!this.isUnloaded) for (const { state } of this.opened.values()) state.unload?.();
    this.isUnloaded = true;
  }

  /** See `ModuleState.prepareLoad`. */
  *prepareLoad(rows: BackendReader, cache?: RowCache): LoadSteps<() => void> {
    const loads: (() => void)[] = [];
    const stride = (): number => (this.isUnloaded ? UNLOADED_STRIDE : 1);
    for (const { state } of this.opened.values()) {
      if (state.prepareLoad === undefined) loads.push(() => state.load());
      else {
        loads.push(yield* inStrides(stride, state.prepareLoad(rows, cache)));
        yield;
      }
    }
    return () => {
      for (const load of loads) load();
      this.isUnloaded = false;
    };
  }

  prepareCommit(): number {
    let left = 0;
    for (const { state } of this.opened.values()) left += state.prepareCommit?.() ?? 0;
    return left;
  }

  beforeCommit(): void {
    for (const { state } of this.opened.values()) state.beforeCommit?.();
  }

  /** In the registry's order, so that members of different releases get the same hash. */
  hashInto(hash: StateHash): void {
    for (const { name, tables } of this.modules.list) {
      const { state } = this.named(name);
      if (state.hashInto !== undefined) state.hashInto(hash);
      else for (const { number } of tables) hash.rows(this.backend, number);
    }
  }
}
