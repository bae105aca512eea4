/**
 * Lint rules specific to this project: directions of imports, names banned in pure packages, names and lengths of files.
 * Each failure says what to do instead. Ratchets may only shrink.
 */
import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { test } from 'node:test';
import { SHIPPED_MODULES, TABLE } from '@synod/coordination';
import { WORLDS } from '@synod/simulator';
import { CAPABILITIES } from '../packages/server/src/capabilities/list.ts';
import { everything, expectNone, root, shipped } from './source-files.ts';

/** Package → packages that it may import. The package.json files must list the same ones. */
const ARROWS: Readonly<Record<string, readonly string[]>> = {
  consensus: [],
  coordination: ['consensus'],
  simulator: ['consensus', 'coordination'],
  playground: ['consensus', 'coordination', 'simulator', 'theme'],
  network: [],
  theme: [],
  dashboard: ['theme'],
  client: ['consensus', 'coordination', 'network'],
  sdk: ['client', 'coordination', 'network'],
  runtime: ['consensus', 'coordination', 'network', 'sdk'],
  library: ['consensus', 'coordination', 'network', 'runtime', 'sdk', 'simulator'],
  server: ['client', 'consensus', 'coordination', 'dashboard', 'network', 'runtime', 'sdk', 'simulator'],
  entries: ['library', 'server'],
};

const packageOf = (path: string): string => path.split('/')[1]!;

test('packages import only the packages below them', () => {
  const offences: string[] = [];
  for (const file of shipped) {
    const from = packageOf(file.path);
    for (const target of file.imports) {
      const other = /^@synod\/([a-z]+)/.exec(target)?.[1];
      if (other !== undefined && !ARROWS[from]?.includes(other))
        offences.push(`${file.path} imports ${target}`);
      if (target.startsWith('.')) {
        const reached = relative(root, resolve(dirname(join(root, file.path)), target));
        if (packageOf(reached) !== from) offences.push(`${file.path} reaches into ${reached}`);
      }
    }
  }
  expectNone(offences, 'move the code to the package below, or import it by its package name');
});

test('each package.json lists exactly the workspace packages that the package may import', () => {
  for (const [name, allowed] of Object.entries(ARROWS)) {
    const manifest = JSON.parse(readFileSync(join(root, 'packages', name, 'package.json'), 'utf8')) as {
      dependencies?: Record<string, string>;
    };
    const ours = Object.keys(manifest.dependencies ?? {}).filter((dependency) =>
      dependency.startsWith('@synod/'),
    );
    assert.deepEqual(
      ours.sort(),
      allowed.map((other) => `@synod/${other}`),
      `packages/${name}/package.json`,
    );
  }
});

interface Wall {
  /** The folder that the rule applies to, relative to packages/. */
  readonly folder: string;
  /** Folders whose files it must not import, relative to packages/. */
  readonly mustNotImport: readonly string[];
  readonly because: string;
}

const inServer = (...folders: string[]): string[] => folders.map((folder) => `server/src/${folder}`);
const SERVICE = 'coordination/src/service';
const MEMBER = 'coordination/src/member';
const STORAGE = ['runtime/src/storage', 'server/src/engine/storage'];
const TRANSPORT = 'runtime/src/transport';

/** The folders of server/src, from the bottom up. Each imports only those before it. */
const SERVER_LAYERS = [
  'base',
  'engine',
  'terminal',
  'host',
  'services',
  'member',
  'capabilities',
  'cli',
  'embedded',
  'testing',
];

const WALLS: readonly Wall[] = [
  ...SERVER_LAYERS.map((layer, at) => ({
    folder: `server/src/${layer}`,
    mustNotImport: inServer(...SERVER_LAYERS.slice(at + 1)),
    because: `the layers are ${SERVER_LAYERS.join(' < ')}`,
  })),
  {
    folder: 'server/src/capabilities',
    mustNotImport: [MEMBER, 'server/src/member', 'runtime/src/start', ...STORAGE, TRANSPORT],
    because: 'a capability has of the member only what the host gives it',
  },
  {
    folder: 'server/src/host',
    mustNotImport: [...STORAGE, TRANSPORT],
    because: 'what capabilities share gives them no way to the files and links of the member',
  },
  {
    folder: 'client/src',
    mustNotImport: [SERVICE, MEMBER, 'network/src/http1'],
    because: 'a client knows only the wire protocol and loads no server code',
  },
  {
    folder: 'server/src/engine/discovery',
    mustNotImport: [...STORAGE, TRANSPORT],
    because: 'a registry does not depend on its callers',
  },
  {
    folder: 'network/src/http2',
    mustNotImport: ['network/src/grpc'],
    because: 'HTTP/2 does not depend on the protocols that it carries',
  },
  ...STORAGE.map((folder) => ({
    folder,
    mustNotImport: [SERVICE, MEMBER, TRANSPORT],
    because: 'a store knows only bytes',
  })),
  ...['host/tokens', 'base/passwords'].map((folder) => ({
    folder: `server/src/${folder}`,
    mustNotImport: [MEMBER],
    because: 'identifying a user does not depend on the protocol of the request',
  })),
  {
    folder: TRANSPORT,
    mustNotImport: [SERVICE, MEMBER, ...STORAGE],
    because: 'a transport knows only bytes',
  },
  ...['auth', 'backend', 'keyspace', 'leases', 'machine', 'members', 'tree', 'watches'].map((folder) => ({
    folder: `coordination/src/${folder}`,
    mustNotImport: [SERVICE, MEMBER],
    because: 'the state machine does not depend on its callers',
  })),
  {
    folder: SERVICE,
    mustNotImport: [MEMBER],
    because: 'a service does not depend on the member that runs it',
  },
];

/** The imported file, relative to packages/. Undefined for external modules and for a package's root. */
function importedFile(path: string, target: string): string | undefined {
  if (target.startsWith('.'))
    return relative(join(root, 'packages'), resolve(dirname(join(root, path)), target));
  const deep = /^@synod\/([a-z]+)\/(.+\.ts)$/.exec(target);
  return deep ? `${deep[1]}/src/${deep[2]}` : undefined;
}

test('each folder of server/src is a layer', () => {
  const folders = globSync('packages/server/src/*/', { cwd: root }).map((path) => basename(path));
  assert.deepEqual(folders.sort(), SERVER_LAYERS.toSorted());
});

test('folders do not import what WALLS forbids', () => {
  const offences: string[] = [];
  for (const { folder, mustNotImport, because } of WALLS) {
    const files = shipped.filter(({ path }) => path.startsWith(`packages/${folder}/`));
    assert.ok(files.length > 0, `${folder} has files`);
    for (const { path, imports } of files)
      for (const target of imports) {
        const reached = importedFile(path, target);
        if (mustNotImport.some((behind) => reached?.startsWith(`${behind}/`)))
          offences.push(`${path} imports ${target}: ${because}`);
      }
  }
  expectNone(offences, 'pass it in as a port from member/');
});

test('the runtime and the library load no client', () => {
  const offences = shipped
    .filter(({ path }) => ['runtime', 'library'].includes(packageOf(path)))
    .flatMap(({ path, imports }) => imports.map((target) => `${path} imports ${target}`))
    .filter((line) => / @synod\/sdk(?!\/(errors|argument-checks|cancellation)\.ts)/.test(line));
  expectNone(offences, 'take from the SDK only its errors, its checks of arguments and its cancellation');
});

/** Import cycles between the folders of one package, each as `a → b → a`. */
function circlesBetweenFolders(packageName: string): string[] {
  const edges = new Map<string, Set<string>>();
  for (const { path, imports } of shipped.filter((file) => packageOf(file.path) === packageName)) {
    const from = dirname(path).replace('packages/', '');
    for (const target of imports) {
      const reached = target.startsWith('.') ? importedFile(path, target) : undefined;
      const to = reached && dirname(reached);
      if (to === undefined || to === from || from.endsWith('/src')) continue;
      edges.set(from, (edges.get(from) ?? new Set()).add(to));
    }
  }
  const circles: string[] = [];
  const finished = new Set<string>();
  const visit = (folder: string, way: readonly string[]): void => {
    const again = way.indexOf(folder);
    if (again >= 0) circles.push([...way.slice(again), folder].join(' → '));
    if (again >= 0 || finished.has(folder)) return;
    for (const next of edges.get(folder) ?? []) visit(next, [...way, folder]);
    finished.add(folder);
  };
  for (const folder of edges.keys()) visit(folder, []);
  return circles;
}

test('there are no import cycles between folders', () => {
  const offences = Object.keys(ARROWS).flatMap(circlesBetweenFolders);
  expectNone(offences, 'move the shared code into a folder that both can import');
});

test('every table of the store belongs to a module, so that images and the state hash include it', () => {
  const sources = shipped.filter(({ path }) => path.startsWith('packages/coordination/src/'));
  const offences = Object.entries(TABLE)
    .filter(([, number]) => !SHIPPED_MODULES.tables.has(number))
    .map(([name]) => `TABLE.${name}`);
  for (const { path, text } of sources) {
    const folder = sources.filter((other) => dirname(other.path) === dirname(path));
    /** The value of a constant in the file or its folder. */
    const numberOf = (name: string): number => {
      const value = new RegExp(`const ${name}(?:: \\w+)? = (\\d+)`);
      return Number(value.exec([text, ...folder.map((other) => other.text)].join('\n'))?.[1] ?? name);
    };
    // Lower-case names are parameters of code that works with any table.
    for (const [, name] of text.matchAll(/\bbackend\s*\.(?:put|remove|get|scan)\(\s*([A-Z\d]\w*)\s*,/g))
      if (!SHIPPED_MODULES.tables.has(numberOf(name!))) offences.push(`${path}: ${name}`);
  }
  expectNone(offences, 'add the table to the `tables` of its module');
});

test('protocols import only service-api.ts from the service', () => {
  const offences = shipped
    .filter(({ path }) => path.startsWith('packages/server/src/capabilities/'))
    .flatMap(({ path, imports }) => imports.map((target) => ({ path, reached: importedFile(path, target) })))
    .filter(({ reached }) => reached?.startsWith(`${SERVICE}/`) && reached !== `${SERVICE}/service-api.ts`)
    .map(({ path, reached }) => `${path} imports ${reached}`);
  expectNone(offences, 'use service-api.ts, and add what it lacks');
});

/** What gives a capability away in code. Its name counts too, unless that is also a plain word. */
const WORDS_OF: Readonly<Record<string, RegExp>> = {
  keys: /etcd/i,
  zookeeper: /zookeeper|znode/i,
  consul: /consul/i,
  queues: /sqs|'queues?[' ]/i,
  files: /webdav|-s3-|filestore|config\.files|\('files'|'files \w+':/i,
};

/** Places in the server, outside the capabilities' folders, that may name etcd, and why. */
const NAMES_ETCD: Readonly<Record<string, string>> = {
  'member/config/': "the member's flags, variables and files have etcd's names",
  'terminal/': "commands take etcdctl's flags and variables",
  'services/imports/copying/': 'etcd is one of the sources',
  'cli/': "the member's commands have etcdctl's names",
  'testing/client-port.ts': "serves clients of etcd's API in memory",
  'engine/discovery/registry.ts': "the keys of etcd's discovery protocol",
};

/** Names of metrics, which dashboards use, and the client's class and files. */
const NAMES_FOR_OTHERS = /'etcd_\w+'|\bEtcdClient\w*|@synod\/client\/[\w/.-]+/g;

const CAPABILITY_NAMES = CAPABILITIES.map(({ name }) => name);

test('no central file names a capability', () => {
  const offences: string[] = [];
  for (const { path, text } of shipped) {
    const [, place] = /^packages\/(?:server|runtime|library|consensus)\/src\/(.*)/.exec(path) ?? [];
    if (place === undefined || place === 'capabilities/list.ts') continue;
    // Comments may compare with other servers.
    const code = text
      .replace(/\/\*[\s\S]*?\*\//g, '')
      .replace(/(^|\s)\/\/.*$/gm, '')
      .replace(NAMES_FOR_OTHERS, '');
    for (const name of CAPABILITY_NAMES) {
      if (place.startsWith(`capabilities/${name}/`)) continue;
      if (name === 'keys' && Object.keys(NAMES_ETCD).some((allowed) => place.startsWith(allowed))) continue;
      const isNamed =
        !place.startsWith('capabilities/') && (WORDS_OF[name] ?? new RegExp(name, 'i')).test(code);
      if (isNamed || new RegExp(`'(\\.\\./)+(capabilities/)?${name}/`).test(code))
        offences.push(`${path} names ${name}`);
    }
  }
  expectNone(offences, "move it to the capability's folder, and let contract/capability.ts offer it");
});

test('a capability has one name: for its folder, state, world, view, tests and page', () => {
  const folders = globSync('packages/server/src/capabilities/*/', { cwd: root }).map((path) =>
    basename(path),
  );
  const names = CAPABILITY_NAMES.toSorted();
  assert.deepEqual(folders.sort(), names, 'capabilities/list.ts');
  // The worlds of locks, autopilot, observers, placement, operations, leaders and networks use keys.
  const worlds = Object.keys(WORLDS).filter(
    (name) =>
      !['locks', 'leaders', 'autopilot', 'observers', 'placement', 'operations', 'networks'].includes(name),
  );
  assert.deepEqual(worlds.sort(), names, 'WORLDS');
  const missing = names
    .flatMap((name) => [
      `packages/dashboard/src/views/${name}.tsx`,
      `packages/server/test/capabilities/${name}`,
      `packages/lab/interop/${name}`,
      `docs/use/${name}.md`,
    ])
    .filter((path) => !existsSync(join(root, path)));
  expectNone(missing, 'add it, or rename it');
});

test('in the consensus engine, shared folders import neither Raft nor Paxos', () => {
  const offences = shipped
    .filter(({ path }) => /^packages\/consensus\/src\/(core|journal|replica|bytes|checksum)\//.test(path))
    .filter(({ imports }) => imports.some((target) => /\/(raft|paxos)\//.test(target)))
    .map(({ path }) => path);
  expectNone(offences, 'use the interface ConsensusCore (core/core.ts)');
});

/** Name → what to use instead in a pure package. */
const BANNED_IN_PURE: Readonly<Record<string, string>> = {
  "'node:": 'a port, implemented in packages/server',
  'Buffer\\.': 'Uint8Array with ByteWriter and ByteReader',
  'process\\.': 'an input',
  'setTimeout\\(': 'a tick, or Clock.defer',
  'setInterval\\(': 'a tick',
  'setImmediate\\(': 'Clock.defer',
  'Date\\.': 'Clock.nowMs, or a time in the command',
  'performance\\.': 'Clock.nowMs',
  'Math\\.random': 'a random function passed in',
  'console\\.': 'an Observer event',
  'crypto\\.': 'an input',
  globalThis: 'an input',
};

test('pure packages use no platform API, clock or randomness', () => {
  const offences: string[] = [];
  for (const file of shipped.filter(({ path }) =>
    /^packages\/(consensus|coordination|simulator)\//.test(path),
  )) {
    const code = file.text
      .replace(/\/\*[\s\S]*?\*\//g, '')
      .replace(/\/\/.*$/gm, '')
      .replace(/'[^'\n]*'/g, (text) => (text.startsWith("'node:") ? text : "''"));
    for (const [name, instead] of Object.entries(BANNED_IN_PURE)) {
      if (new RegExp(`(?<![\\w.])${name}`).test(code))
        offences.push(`${file.path} names ${name.replaceAll('\\', '')} → ${instead}`);
    }
  }
  expectNone(offences, 'use what follows each name');
});

test('pages never turn text into markup', () => {
  const offences = shipped
    .filter(({ text }) => /innerHTML|outerHTML|insertAdjacentHTML|document\.write/i.test(text))
    .map(({ path }) => path);
  expectNone(offences, 'render it as a child of an element');
});

test('files have descriptive names and begin with a comment on their purpose', () => {
  const dumpingGrounds = new Set(['utils', 'helpers', 'common', 'types', 'misc', 'util', 'helper']);
  const offences: string[] = [];
  for (const file of everything) {
    const name = basename(file.path).replace(/((\.long)?\.test|\.rows)?\.tsx?$/, '');
    if (dumpingGrounds.has(name)) offences.push(`${file.path}: name it after its subject`);
    if (!/^[a-z0-9]+(-[a-z0-9]+)*$/.test(name)) offences.push(`${file.path}: kebab-case`);
    if (!/^(#!.*\n)?(\/\*\*|\/\/)/.test(file.text))
      offences.push(`${file.path}: begin with a comment on its purpose`);
  }
  expectNone(offences, 'do what follows each name');
});

test('no default exports, and barrels only at a package root', () => {
  const offences: string[] = [];
  for (const file of everything) {
    if (/^export default /m.test(file.text)) offences.push(`${file.path}: default export`);
    const isRoot = /^packages\/[a-z]+\/src\/index\.ts$/.test(file.path);
    if (!isRoot && /^export \* from/m.test(file.text)) offences.push(`${file.path}: barrel`);
  }
  expectNone(offences, 'use named exports, and import from the file that defines them');
});

test('exported type names are unique', () => {
  const homes = new Map<string, string[]>();
  for (const { path, text } of shipped)
    for (const [, name] of text.matchAll(/^export (?:interface|type|(?:abstract )?class) ([A-Z]\w+)/gm))
      homes.set(name!, [...(homes.get(name!) ?? []), path]);
  const offences = [...homes]
    .filter(([, paths]) => paths.length > 1)
    .map(([name, paths]) => `${name}: ${paths.join(', ')}`);
  expectNone(offences, 'give one of them a more specific name');
});

/** Files longer than LENGTH_MAX, with their own limits. Entries may only shrink or be removed. */
const LENGTH_RATCHET: Readonly<Record<string, number>> = {};
const LENGTH_MAX = 600;

test('files stay short', () => {
  const offences = shipped
    .filter(({ path, lines }) => lines > (LENGTH_RATCHET[path] ?? LENGTH_MAX))
    .map(({ path, lines }) => `${path}: ${lines} lines`);
  expectNone(offences, `split files longer than ${LENGTH_MAX} lines`);
  for (const path of Object.keys(LENGTH_RATCHET))
    assert.ok(existsSync(join(root, path)), `${path} no longer exists: remove its ratchet`);
});

/** Entry points of the package, its processes and their threads. Nothing imports them. */
const ROOTS = new Set([
  'packages/server/src/member-worker.ts',
  'packages/server/src/services/backup/taking/backup-worker.ts',
  'packages/server/src/embedded/open-member.ts',
  'packages/entries/src/testing.ts',
  'packages/server/src/main.ts',
  'packages/server/src/cli/sim/worker.ts',
  'packages/server/src/base/passwords/password-worker.ts',
]);

test('every shipped file is imported or an entry point', () => {
  const imported = new Set<string>();
  for (const { path, imports } of everything)
    for (const target of imports) {
      const reached = importedFile(path, target);
      if (reached !== undefined) imported.add(`packages/${reached}`);
    }
  const offences = shipped
    .map(({ path }) => path)
    .filter((path) => !/\/src\/(index\.ts|main\.tsx)$/.test(path) && !imported.has(path) && !ROOTS.has(path));
  expectNone(offences, 'remove the file, or use it');
});

test('every dependency is explained in docs/decisions', () => {
  const decisions = globSync('docs/decisions/*.md', { cwd: root })
    .map((path) => readFileSync(join(root, path), 'utf8'))
    .join('\n');
  const manifests = [
    'package.json',
    'site/package.json',
    ...globSync('packages/*/package.json', { cwd: root }),
  ];
  const offences: string[] = [];
  for (const path of manifests) {
    const manifest = JSON.parse(readFileSync(join(root, path), 'utf8')) as Record<
      string,
      Record<string, string> | undefined
    >;
    for (const field of ['dependencies', 'devDependencies']) {
      for (const name of Object.keys(manifest[field] ?? {})) {
        if (!name.startsWith('@synod/') && !decisions.includes(`\`${name}\``))
          offences.push(`${path}: ${name}`);
      }
    }
  }
  expectNone(offences, 'explain why this dependency and not another, or remove it');
});

test('the package synod has the external dependencies of all workspace packages', () => {
  const dependenciesOf = (path: string): Record<string, string> =>
    (JSON.parse(readFileSync(join(root, path), 'utf8')) as { dependencies?: Record<string, string> })
      .dependencies ?? {};
  const parts = globSync('packages/*/package.json', { cwd: root }).map(dependenciesOf);
  const external = Object.entries(Object.assign({}, ...parts)).filter(
    ([name]) => !name.startsWith('@synod/'),
  );
  assert.deepEqual(dependenciesOf('package.json'), Object.fromEntries(external.sort()));
});

test('the lock files have the optional packages of all platforms', () => {
  // npm omits packages that its registry does not offer at that moment. Then `npm ci` rejects the lock file on every platform.
  const offences: string[] = [];
  for (const file of ['package-lock.json', 'site/package-lock.json']) {
    const packages: Record<string, { optionalDependencies?: object }> = JSON.parse(
      readFileSync(join(root, file), 'utf8'),
    ).packages;
    for (const [path, { optionalDependencies = {} }] of Object.entries(packages))
      for (const name of Object.keys(optionalDependencies)) {
        const candidates = [`node_modules/${name}`, `${path}/node_modules/${name}`];
        if (!candidates.some((candidate) => candidate in packages))
          offences.push(`${file}: ${path} → ${name}`);
      }
  }
  expectNone(offences, 'add the entry (version, os, cpu, "optional": true) to the lock file');
});

test('the source has no markers of unfinished work, suppressed checks or merge conflicts', () => {
  const marker = new RegExp(
    [
      'TO' + 'DO',
      'FIX' + 'ME',
      'XX' + 'X',
      '@ts-' + 'ignore',
      '@ts-' + 'nocheck',
      'biome-' + 'ignore',
      '<<<' + '<<<<',
      '>>>' + '>>>>',
    ].join('|'),
  );
  const offences = everything.filter(({ text }) => marker.test(text)).map(({ path }) => path);
  expectNone(offences, 'finish the work, or remove the feature and document that it is missing');
});

/** A handler of a rejection that does nothing, or an empty `catch`. */
const IGNORED_ERROR =
  /(?:\.catch\(\s*|\.then\(.*, |\.then\(\n(?:.*\n){1,8}? *)\(\w*\) => (?:\{\}|undefined),?\s*\)|catch (?:\(\w+\) )?\{\s*\}/g;

test('an ignored error has its reason beside it', () => {
  const offences: string[] = [];
  for (const { path, text } of shipped)
    for (const { index, 0: handler } of text.matchAll(IGNORED_ERROR)) {
      // For the first statement of a function, this includes the function's comment.
      const sinceLastStatement = text.slice(text.lastIndexOf(';\n', index) + 1, index) + handler;
      if (!/\/\/ |\*\/\n/.test(sinceLastStatement))
        offences.push(`${path}:${text.slice(0, index).split('\n').length}`);
    }
  expectNone(offences, 'log it with `bestEffort`, or say in a comment above why it does not matter');
});

/** The files of the server with an interval that is no task of a member, by reason. */
const OWN_INTERVALS: Readonly<Record<string, readonly string[]>> = {
  'the ticks of consensus': ['member/serving-member.ts', 'member/workers/child/running-worker.ts'],
  'it belongs to one connection': [
    'capabilities/queues/streams/question-streams.ts',
    'capabilities/zookeeper/connection/client-connection.ts',
    'embedded/open-observer.ts',
  ],
  'it belongs to one reign of PostgreSQL': [
    'capabilities/postgres/replication/wal-pacer.ts',
    'capabilities/postgres/roles/quorum-watch.ts',
    'capabilities/postgres/roles/write-brake.ts',
  ],
  'it belongs to one backup': [
    'services/backup/repository/create-backup.ts',
    'services/backup/repository/repository-lock.ts',
    'services/backup/taking/backup-process.ts',
    'services/backup/taking/backup-schedule.ts',
  ],
  'it belongs to a command': [
    'capabilities/zookeeper/commands/zookeeper-client.ts',
    'cli/client/commands/make-mirror.ts',
    'terminal/process/stop-asked.ts',
  ],
};

/** What a file does → what it should use. */
const RAW_WAITS: readonly (readonly [RegExp, string])[] = [
  [
    /import (\{[^}]*\b(setTimeout|setInterval|scheduler)\b[^}]*\}|[^{;]+) from 'node:timers\/promises'/,
    'sleep',
  ],
  [/(?<![\w.])setTimeout\((resolve|done)\b/, 'sleep'],
  [/Promise\.race\(\[[^;]*\bsleep\(/, 'withTimeout'],
];

test('the server, the runtime and the library wait in the shared ways', () => {
  const offences: string[] = [];
  const withInterval: string[] = [];
  for (const { path, text } of shipped) {
    const [, name, place] = /^packages\/(server|runtime|library)\/src\/(.*)/.exec(path) ?? [];
    if (place === undefined) continue;
    for (const [pattern, instead] of RAW_WAITS) if (pattern.test(text)) offences.push(`${path} → ${instead}`);
    if (name === 'server' && /(?<![\w.])setInterval\(/.test(text)) withInterval.push(place);
  }
  expectNone(offences, 'use what follows each name, from runtime/src/time/waiting.ts');
  const allowed = Object.values(OWN_INTERVALS).flat();
  assert.deepEqual(withInterval.sort(), allowed.sort(), 'use `host.tasks.every`, or update OWN_INTERVALS');
});
