/** `npm run docs`: builds the manual as a static site with Starlight, and serves it until Ctrl-C. */
import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Command } from 'commander';
import { buildSite, portOption, serveSite } from '../../packages/playground/site/site.ts';
import { navigation, siteFiles } from './pages.ts';

const root = join(import.meta.dirname, '../..');
const project = join(root, 'site');
const built = join(project, 'dist');

const command = new Command('npm run docs --')
  .description('Builds the manual with the playground, and serves both to this machine.')
  .addOption(portOption(2371))
  .option('--build', 'only build the static site, into site/dist')
  .option('--base <path>', 'the path at which a web server will have the site, such as /synod/', '/')
  .parse();
const options = command.opts<{ port: number; build?: true; base: string }>();
const base = join('/', options.base, '/');
if (!/^[\w./~-]+$/.test(base))
  command.error('error: --base takes only the path of an address, such as /synod/');

// The generator is no workspace, so that `npm start` does not install it.
if (spawnSync('npm', ['ls'], { cwd: project }).status !== 0) {
  console.log('Installing the generator of the site (once, about a minute) …');
  run('npm', 'ci', '--ignore-scripts', '--loglevel=error');
}

for (const generated of ['src/content', 'public'])
  rmSync(join(project, generated), { recursive: true, force: true });
for (const [path, content] of siteFiles(base)) {
  mkdirSync(dirname(join(project, path)), { recursive: true });
  writeFileSync(join(project, path), content);
}
writeFileSync(join(project, 'src/content/site.json'), JSON.stringify({ base, navigation: navigation() }));
copyFileSync(join(root, 'packages/theme/logo.svg'), join(project, 'public/favicon.svg'));
console.log('Building the site …');
await buildSite(join(project, 'public/playground'));
run(process.execPath, 'node_modules/.bin/astro', 'build');

if (options.build) console.log(`The site is in ${built}. Any web server can serve it at the path ${base}.`);
else {
  const { url } = await serveSite(built, options.port, base).catch((error: Error) =>
    command.error(`${error.message}. Choose another: npm run docs -- --port 0`),
  );
  console.log(`The manual is at ${url}\nCtrl-C stops it.`);
}

function run(program: string, ...words: string[]): void {
  const env = { ...process.env, ASTRO_TELEMETRY_DISABLED: '1' };
  const { status, stdout, stderr } = spawnSync(program, words, { cwd: project, env, encoding: 'utf8' });
  if (status !== 0)
    command.error(`${stdout}${stderr}\nerror: "${[program, ...words].join(' ')}" failed in ${project}`);
}
