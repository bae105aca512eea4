/** Preloaded into a process of `synod`: at its end it writes into the file START_REPORT which modules the process loaded. */
import { writeFileSync } from 'node:fs';
import { registerHooks } from 'node:module';

/** @type {string[]} */
const modules = [];
registerHooks({
  load(url, context, nextLoad) {
    modules.push(url);
    return nextLoad(url, context);
  },
});
process.on('exit', () => writeFileSync(process.env['START_REPORT'] ?? '', JSON.stringify({ modules })));
