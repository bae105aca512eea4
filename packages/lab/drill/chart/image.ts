/** Stands in for the image of deploy/containers/Containerfile, and for an earlier image. */
import { cpSync, existsSync, globSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { install } from '../../../server/src/capabilities/postgres/commands/install.ts';
import { BUNDLE_VERSION } from '../../../server/src/capabilities/postgres/server/bundle.ts';
import { buildPackage, installDebianPackages } from '../../harness/install.ts';
import { shell } from '../../harness/namespaces.ts';
import { CACHE, ROOT } from '../../harness/paths.ts';
import { readStages, stepsOf, variablesOf } from './containerfile.ts';
import { buildSystem } from './image-system.ts';

export interface Image {
  /** From a path in the container to one on this machine. Parents come first. */
  readonly mounts: Readonly<Record<string, string>>;
  readonly variables: Readonly<Record<string, string>>;
  readonly entrypoint: readonly string[];
  readonly workingDirectory: string;
  readonly userId: number;
}

/** npm's PostgreSQL on this machine's /usr, as in earlier images. */
export const NPM_TAG = 'npm';
/** Every other tag. */
const USUAL_TAG = 'usual';
/** Debian has no pgvector for version 19. */
const BUILD_ARGUMENTS = { POSTGRES_EXTENSIONS: '' };
const NPM_POSTGRES = join(CACHE, `postgres-${BUNDLE_VERSION}`);
/** The runtime adds files to /etc, so it cannot be one read-only mount. */
const SYSTEM_PATHS = '{usr,bin,lib,lib64,etc/{passwd,group,alternatives,ld.so.cache,postgresql-common,ssl}}';

/** Needs the network. Copies the package, because other tests build dist/ again. */
export async function buildImages(directory: string): Promise<void> {
  const images = join(directory, 'images');
  cpSync(dirname(buildPackage()), join(images, 'dist'), { recursive: true });
  cpSync(join(ROOT, 'package.json'), join(images, 'package.json'));
  cpSync(process.execPath, join(images, 'local/bin/node'));
  const root = buildSystem(BUILD_ARGUMENTS);
  for (const path of globSync(SYSTEM_PATHS, { cwd: root }))
    link(join(root, path), join(images, USUAL_TAG, path));
  shell(`cd '${images}'; cp -a '${root}/opt' ${USUAL_TAG}; cp -a '${root}/usr/local/bin' local`);
  installDebianPackages([[globSync('/usr/lib/*/libnss_wrapper.so').length > 0, 'libnss-wrapper']]);
  if (!existsSync(NPM_POSTGRES)) await install(NPM_POSTGRES, {});
  for (const path of globSync('{usr,bin,lib,lib64}', { cwd: '/' }))
    link(`/${path}`, join(images, NPM_TAG, path));
  cpSync(NPM_POSTGRES, join(images, NPM_TAG, 'opt/synod/postgres'), {
    recursive: true,
    verbatimSymlinks: true,
  });
  for (const tag of [NPM_TAG, USUAL_TAG]) {
    const home = join(images, tag, 'opt/synod');
    for (const name of ['dist', 'node_modules']) mkdirSync(join(home, name));
    writeFileSync(join(home, 'package.json'), '');
  }
  shell(`chmod -R a+rX '${images}'`);
}

/** @param reference as in a pod, such as `synod:0.13.0` */
export function imageIn(directory: string, reference: string): Image {
  const images = join(directory, 'images');
  const tag = reference.endsWith(`:${NPM_TAG}`) ? NPM_TAG : USUAL_TAG;
  const system = [...globSync(SYSTEM_PATHS, { cwd: join(images, tag) }), 'opt/synod'];
  const stage = readStages().at(-1)!;
  const last = (instruction: string): string => stepsOf(stage, instruction).at(-1)!;
  return {
    mounts: {
      ...Object.fromEntries(system.map((path) => [`/${path}`, join(images, tag, path)])),
      '/usr/local': join(images, 'local'),
      '/opt/synod/package.json': join(images, 'package.json'),
      '/opt/synod/dist': join(images, 'dist'),
      '/opt/synod/node_modules': join(ROOT, 'node_modules'),
    },
    variables: { PATH: '/usr/local/bin:/usr/bin:/bin', ...variablesOf(stage, 'ENV') },
    entrypoint: JSON.parse(last('ENTRYPOINT')),
    workingDirectory: last('WORKDIR'),
    userId: Number.parseInt(last('USER'), 10),
  };
}

function link(target: string, path: string): void {
  mkdirSync(dirname(path), { recursive: true });
  symlinkSync(target, path);
}
