/** `npm run playground`: builds the site, and serves it until Ctrl-C. */
import { fileURLToPath } from 'node:url';
import { PLAYGROUND_PORT } from '@synod/simulator/run/replay.ts';
import { Command } from 'commander';
import { buildSite, portOption, serveSite } from './site.ts';

const DIRECTORY = fileURLToPath(new URL('../dist', import.meta.url));

const command = new Command('npm run playground --')
  .description('Builds the playground and serves it to this machine.')
  .addOption(portOption(PLAYGROUND_PORT))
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
