/** The stages of `.ci/run` and of `npm run test:all`. See docs/internals/tests.md. */

import { DRILLS } from '../../packages/lab/drill/drills/list.ts';
import { ETCD_RELEASES } from '../../packages/lab/harness/etcd-releases.ts';
import { TWO_POSTGRES } from '../../packages/lab/harness/postgres-releases.ts';
import { allSuites, type Suite } from '../../packages/lab/interop/suite-list.ts';
import { protocolOf, selectedFiles } from '../test-selection.ts';
import type { Stage, Step } from './stage-run.ts';

const INSTALL_TOOLS = 'node scripts/stages/install-tools.ts';
const INTEROP = 'npm run test:interop --';
const NEMESIS = 'npm run nemesis -- --seed 1';
/** These two build dist/, so they must not run beside the tests of the package. */
const SQLITE_DRILL = 'npm run drill:sqlite --';
const CHART_DRILL = 'npm run drill -- --chart';
const WITH_TWO_POSTGRES = `SYNOD_POSTGRES_BIN=${TWO_POSTGRES} `;
const POSTGRES_UPGRADE = `${WITH_TWO_POSTGRES}${INTEROP} interop/postgres/upgrade.test.ts`;
const POSTGRES_IMPORT = `${WITH_TWO_POSTGRES}${INTEROP} interop/postgres/import.test.ts`;
const PROTOCOLS = ['raft', 'paxos'];
const TARGETS = { raft: 'synod', paxos: 'synod-paxos' };
/** These long files try crashes, hung disks, backups, recovery and secrets, where a fault loses or exposes data. */
const LONG_FILES_OF_CI = ['crash-images/', 'hung-disk', 'backup/', 'recovery/', 'managed/secrets'];
/**
 * CI runs the searches of the other packages, and the simulator's hunt for the engine's planted bugs.
 * It leaves out the simulator's other searches, since `npm test` runs new seeds of every world.
 */
const SEARCHES_OF_CI = [
  'consensus/',
  'coordination/',
  'lab/',
  'library/',
  'playground/',
  'server/',
  'mutants/',
];
const suites = await allSuites();

const steps = (...commands: string[]): Step[] => commands.map((command) => ({ command }));

const CHECK: Stage = { name: 'check', steps: steps('npm run check') };
const QUICK: Stage = { name: 'quick', steps: steps('npm test') };
const COST: Stage = { name: 'cost', steps: steps('npm run cost') };
const clusters = (flags = '', longFiles: readonly string[] = []): Stage => ({
  name: 'clusters',
  installs: [INSTALL_TOOLS],
  steps: steps(
    `npm test -- --kind clusters${flags}`,
    [`npm test -- --long --no-pure${flags}`, ...longFiles].join(' '),
  ),
});

/** `clients` must not follow `nemesis`, which uses the folder of npm's clients that the installs of `clients` change. */
export const STAGES: Readonly<Record<'ci' | 'all', readonly Stage[]>> = {
  ci: [
    CHECK,
    QUICK,
    COST,
    {
      name: 'searches',
      isBackground: true,
      onlyComputes: true,
      steps: steps(
        // More processes would starve the installs of `clients`, which have the same priority.
        `SYNOD_TEST_PROCESSES=1 npm test -- --kind searches ${SEARCHES_OF_CI.join(' ')}`,
        'npm test -- --long world/once-failing-seeds world/trace-hashes',
        'npm run explore',
      ),
    },
    clusters(' --one-protocol', LONG_FILES_OF_CI),
    {
      name: 'clients',
      // Go builds faster if it collects less garbage.
      installs: [INSTALL_TOOLS, `GOGC=400 ${INTEROP} --short --install`],
      stepsAtOnce: 2,
      steps: suites
        .filter(({ isSample }) => isSample)
        .map((suite) => suiteStep(suite, TARGETS[protocolOf(suite.name)], '--short')),
    },
    {
      name: 'drills',
      installs: [`${INSTALL_TOOLS} --two-postgres`],
      stepsAtOnce: 2,
      steps: [
        ...steps(
          'npm run drill -- --short --consensus raft',
          'npm run drill -- way-back-short --consensus paxos',
          'npm run drill -- managed-lose-all --consensus paxos',
          'npm run drill -- copy --consensus raft',
          'npm run drill -- fill-disk --consensus raft',
          `SYNOD_INTEROP_TARGET=${TARGETS.paxos} ${POSTGRES_UPGRADE}`,
          `SYNOD_INTEROP_TARGET=${TARGETS.raft} ${POSTGRES_IMPORT}`,
        ),
        // `--short` would skip most tests of these suites.
        ...suites
          .filter(({ name }) =>
            /^postgres-(checks|promotion|rewind|transfer|undo|restored-subscriptions)$/.test(name),
          )
          .map((suite) => suiteStep(suite, TARGETS[protocolOf(suite.name)])),
      ],
    },
    {
      name: 'package',
      isBackground: true,
      steps: steps('SYNOD_NODE_VERSIONS= npm run test:package'),
    },
    {
      name: 'nemesis',
      installs: [INSTALL_TOOLS],
      steps: steps(
        `${NEMESIS} --minutes 1 --faults swarm`,
        `${NEMESIS} --minutes 0.5 --consensus raft --faults destroy,partition,kill --rate 100 --everything --secure`,
      ),
    },
  ],
  all: [
    CHECK,
    QUICK,
    COST,
    {
      name: 'searches',
      isBackground: true,
      onlyComputes: true,
      stepsAtOnce: 2,
      steps: steps(
        'npm test -- --kind searches',
        'npm run explore',
        'npm run explore -- --deep --jobs 1',
        ...selectedFiles({ words: [], kind: 'long', pure: true }).map((file) => `npm test -- --long ${file}`),
        ...PROTOCOLS.map((protocol) => `npm run sim -- --connectivity --protocol ${protocol}`),
      ),
    },
    clusters(),
    {
      name: 'clients',
      installs: [INSTALL_TOOLS, `${INTEROP} --install`],
      stepsAtOnce: 2,
      steps: [
        ...Object.values(TARGETS).flatMap((target) => suites.map((suite) => suiteStep(suite, target))),
        ...suites
          .filter(({ isConfirmedOnEtcd }) => isConfirmedOnEtcd)
          .map((suite) => suiteStep(suite, 'etcd')),
        ...steps(
          ...suites
            .filter(({ suitsNamespaces }) => suitsNamespaces)
            .map(({ file }) => `${INTEROP} --namespaces interop/${file}`),
          ...ETCD_RELEASES.map((release) => `${INTEROP} sdk-on-etcd-${release}`),
        ),
        ...PROTOCOLS.map((protocol) => ({
          command: `node packages/lab/interop/sdk/orders/main.ts --consensus ${protocol}`,
          isOffline: true,
        })),
      ],
    },
    {
      name: 'drills',
      installs: [`${INSTALL_TOOLS} --two-postgres`],
      steps: steps(
        ...Object.keys(DRILLS).map(
          (name) => `${name.startsWith('postgres-') ? WITH_TWO_POSTGRES : ''}npm run drill -- ${name}`,
        ),
        POSTGRES_UPGRADE,
        POSTGRES_IMPORT,
      ),
    },
    {
      name: 'package',
      steps: steps(
        'SYNOD_NODE_VERSIONS=all npm run test:package',
        ...[SQLITE_DRILL, CHART_DRILL].flatMap((drill) =>
          PROTOCOLS.map((protocol) => `${drill} --consensus ${protocol}`),
        ),
      ),
    },
    { name: 'manual', steps: steps('node --test scripts/manual/site.test.ts') },
    { name: 'release', steps: steps('node --test scripts/release/release.test.ts') },
    { name: 'mutate', steps: steps('npm run mutate') },
    { name: 'fuzz', steps: steps('npm run fuzz') },
    { name: 'crash-images', installs: [INSTALL_TOOLS], steps: steps('npm run crash-images') },
    {
      name: 'nemesis',
      installs: [INSTALL_TOOLS],
      steps: steps(
        `${NEMESIS} --minutes 2 --faults swarm`,
        `${NEMESIS} --minutes 1 --observers`,
        ...PROTOCOLS.map(
          (protocol) => `${NEMESIS} --minutes 1 --consensus ${protocol} --rate 100 --everything --secure`,
        ),
        `${NEMESIS} --autopilot`,
      ),
    },
  ],
};

function suiteStep({ file, folder }: Suite, target: string, ...flags: string[]): Step {
  const command = [`SYNOD_INTEROP_TARGET=${target}`, INTEROP, ...flags, `interop/${file}`].join(' ');
  return { command, isOffline: folder.hasAwsClients === true };
}
