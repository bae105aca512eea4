/** Stands in for the image of deploy/containers/Containerfile. This machine's /usr is its base image. */
import { cpSync, existsSync, globSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { install } from '../../../server/src/capabilities/postgres/commands/install.ts';
import { BUNDLE_VERSION } from '../../../server/src/capabilities/postgres/server/bundle.ts';
import { buildPackage, installDebianPackages } from '../../harness/install.ts';
import { shell } from '../../harness/namespaces.ts';
import { CACHE, ROOT } from '../../harness/paths.ts';

export interface Image {
  /** From a path in the container to one on this machine. Parents come first. */
  readonly mounts: Readonly<Record<string, string>>;
  readonly variables: Readonly<Record<string, string>>;
  readonly entrypoint: readonly string[];
  readonly workingDirectory: string;
  readonly userId: number;
}

const POSTGRES = join(CACHE, `postgres-${BUNDLE_VERSION}`);

/** Needs the network. Copies the package, because other tests build dist/ again. */
export async function buildImage(directory: string): Promise<void> {
  installDebianPackages([[globSync('/usr/lib/*/libnss_wrapper.so').length > 0, 'libnss-wrapper']]);
  if (!existsSync(POSTGRES)) await install(POSTGRES, {});
  const image = join(directory, 'image');
  cpSync(dirname(buildPackage()), join(image, 'dist'), { recursive: true });
  cpSync(join(ROOT, 'package.json'), join(image, 'package.json'));
  cpSync(process.execPath, join(image, 'local/bin/node'));
  symlinkSync('/opt/synod/dist/synod.js', join(image, 'local/bin/synod'));
  mkdirSync(join(image, 'etc'));
  writeFileSync(join(image, 'etc/passwd'), 'synod:x:10001:10001::/var/lib/synod:/usr/sbin/nologin\n');
  shell(`chmod -R a+rX '${image}'`);
}

export function imageIn(directory: string): Image {
  const image = join(directory, 'image');
  const lines = readFileSync(join(ROOT, 'deploy/containers/Containerfile'), 'utf8').replaceAll('\\\n', '');
  const last = (instruction: string): string =>
    [...lines.matchAll(new RegExp(`^${instruction} (.*)`, 'gm'))].at(-1)![1]!;
  const system = ['/usr', '/bin', '/lib', '/lib64'].filter(existsSync);
  return {
    mounts: {
      ...Object.fromEntries(system.map((path) => [path, path])),
      '/usr/local': join(image, 'local'),
      '/etc/passwd': join(image, 'etc/passwd'),
      '/opt/synod/package.json': join(image, 'package.json'),
      '/opt/synod/dist': join(image, 'dist'),
      '/opt/synod/node_modules': join(ROOT, 'node_modules'),
      '/opt/synod/postgres': POSTGRES,
    },
    variables: {
      PATH: '/usr/local/bin:/usr/bin:/bin',
      ...Object.fromEntries(
        last('ENV')
          .split(/ +/)
          .map((pair) => pair.split('=')),
      ),
    },
    entrypoint: JSON.parse(last('ENTRYPOINT')),
    workingDirectory: last('WORKDIR'),
    userId: Number.parseInt(last('USER'), 10),
  };
}
