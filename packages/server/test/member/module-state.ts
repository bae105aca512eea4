/** The live state of a module at a member in this process. */
import assert from 'node:assert/strict';
import type { ModuleState, StateCommand, StateModule, StateResult } from '@synod/coordination';
import type { CoordinationService } from '@synod/coordination/service/service-api.ts';
import { isServiceFailure, read } from '../../src/host/service-calls.ts';

export async function stateOf<
  Command extends StateCommand,
  Result extends StateResult,
  State extends ModuleState<Command, Result>,
>(service: CoordinationService, module: StateModule<Command, Result, State>): Promise<State> {
  const state = await read(service, module, false, (state) => state);
  assert.ok(!isServiceFailure(state));
  return state;
}
