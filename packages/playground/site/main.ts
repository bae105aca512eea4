/** `npm run playground`: builds the site, and serves it until Ctrl-C. */
import { fileURLToPath } from 'node:url';
import { PLAYGROUND_PORT } from '@synod/simulator/run/replay.ts';
import { Command, InvalidArgumentError } from 'commander';
import { buildSite, serveSite } from './site.ts';

const DIRECTORY = fileURLToPath(new URL('../dist', import.meta.url));
const PORT_MAX = 65_535;

const command = new Command('npm run playground --')
  .description('Builds the playground and serves it to this machine.')
  .option('--port <number>', 'the port to serve on; 0 takes a free one', readPort, PLAYGROUND_PORT)
  .option('--build', 'only build the static site, into packages/playground/dist')
  .addHelpText('after', '\nExamples:\n  npm run playground -- --port 8080\n  npm run playground -- --build')
  .parse();
const options = command.opts<{ port: number; build?: true }>();

await buildSite(DIRECTORY);
if (options.build) console.log(`The site is in ${DIRECTORY}. Any web server can serve it, from any folder.`);
else {
  const { url } = await serveSite(DIRECTORY, options.port).catch((error: Error) =>
    command.error(`${error.message}. Choose another: npm run playground -- --port 0`),
  );
  console.log(`The playground is at ${url}\nCtrl-C stops it.`);
}

function readPort(text: string): number {
  if (/^\d+$/.test(text) && Number(text) <= PORT_MAX) return Number(text);
  throw new InvalidArgumentError(`A port is a whole number from 0 to ${PORT_MAX}.`);
}
