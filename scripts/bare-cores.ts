/** Checks the built file of `synod/cores`: it has the promised exports, and needs nothing but the language. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createContext, runInContext } from 'node:vm';
import { transformSync } from 'esbuild';

const EXPORTS = ['SynodAcceptor', 'SynodLearner', 'SynodProposer', 'createMultiPaxos', 'createRaft'];

/** What each of examples/cores prints. */
export const CORE_EXAMPLES: Readonly<Record<string, string>> = {
  'raft.ts': 'sums: 42,42,42\nafter a restart: 42\n',
  'multi-paxos.ts': 'member 2 got a snapshot\nmember 2 reads: part-time parliament\n',
  'single-decree.ts': 'wished tea, chosen: tea\nwished coffee, chosen: tea\n',
};

/** Runs the examples in a context without Node's globals. Only the examples are given `console` and the text codecs. */
export function tryBareCores(builtFile: string): void {
  const context = createContext();
  runInContext('delete globalThis.console; delete globalThis.Date', context);
  const load = (file: string, given: Record<string, unknown>): object => {
    const { code } = transformSync(readFileSync(file, 'utf8'), { format: 'cjs', loader: 'ts' });
    const module = { exports: {} };
    runInContext(`(module, { ${Object.keys(given)} }) => { ${code}\n}`, context)(module, given);
    return module.exports;
  };
  const cores = load(builtFile, {});
  assert.deepEqual(Object.keys(cores).sort(), EXPORTS);
  for (const [name, expected] of Object.entries(CORE_EXAMPLES)) {
    let printed = '';
    const console = { log: (line: string) => (printed += `${line}\n`) };
    load(join(import.meta.dirname, '../examples/cores', name), {
      require: () => cores,
      console,
      TextEncoder,
      TextDecoder,
    });
    assert.equal(printed, expected);
  }
}
