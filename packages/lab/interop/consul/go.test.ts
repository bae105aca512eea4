/**
 * The own tests of HashiCorp's Go client. Each starts `consul agent`, which here is a member of Synod (consul-agent).
 *
 * Of the subjects below, these are left out: tests of the mesh (Connect, Ingress, Gateway, Sidecar, Expose), of Docker checks, of an
 * agent's process (Host, Leave, Metrics, Monitor, Reload, tokens), of gossip (Join, MembersOpts), and AgentService, which expects the
 * digits of Consul's own hash.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { SYNOD } from '../../harness/paths.ts';
import { isOnce, target } from '../../harness/target.ts';
import { describeConsul } from './cluster.ts';

const TIMEOUT_MS = 280_000;
/** The lines of the output that say why a test failed. */
const TELLING = /^\s*--- FAIL|_test\.go:|panic|"level":"error"|the member ended by itself/;

/** By what they test. */
const GROUPS: Readonly<Record<string, string>> = {
  KV: 'Client(PutGetDelete|DeleteCAS|CAS|WatchGet|WatchList|AcquireRelease)|KVClientTxn|ClientTxn.*',
  locks: 'Lock.*',
  semaphores: 'Semaphore.*',
  sessions: 'Session.*',
  status: 'Status.*',
  health: 'Health(Node|Checks|Service|State).*',
  catalogue:
    'Catalog(Datacenters|Services|Service|Service_(S|M|N|F).*|Node|Node_Filter|NodeServiceList|Registration|EnableTagOverride)',
  events: 'EventFireList',
};

/** These fail if a wait of 250 ms takes twice as long, so no other member may start beside them. */
const TIMED = '.*OneShot';

/** Not with `--once`, to keep it short. */
const MORE_GROUPS: typeof GROUPS = {
  'waits that end in time': TIMED,
  folders: 'Client.*_DeleteRecurse',
  'lists of the catalogue': 'Catalog(Nodes.*|Services_.*|ServiceCached|ServiceUnmanagedProxy)',
  'services at an agent':
    'Agent(Services(With.*|_(Check|Multi|External).*)?|Service(And.*|Address|Socket)|EnableTagOverride|Health.*)',
  'checks at an agent':
    'Agent(.*TTL.*|Checks(With.*|_serviceBound)?|CheckStartPassing|ScriptCheck)|.*Maintenance.*',
  members: 'Agent(Self|Members|ForceLeave.*)|Operator(RaftGetConfiguration|AutopilotServerHealth)',
};

describeConsul('the Go client', () => {
  for (const [title, tests] of Object.entries(isOnce ? GROUPS : { ...GROUPS, ...MORE_GROUPS }))
    test(title, async () => {
      const company = tests === TIMED ? ['-test.parallel=1'] : ['-test.parallel=4', `-test.skip=${TIMED}`];
      const args = [`-test.run=^TestAPI_(${tests})$`, ...company, '-test.v'];
      const env = {
        ...process.env,
        // Without it, a test that hangs never prints its member's log.
        NOLOGBUFFER: '1',
        SYNOD: SYNOD.join(' '),
        SYNOD_CONSENSUS: target.name === 'synod-paxos' ? 'paxos' : 'raft',
      };
      const { error, output } = await new Promise<{ error: Error | null; output: string }>((resolve) =>
        execFile(
          'consul-api-tests',
          args,
          { env, timeout: TIMEOUT_MS, maxBuffer: 64 * 1024 * 1024 },
          (failure, stdout, stderr) => resolve({ error: failure, output: stdout + stderr }),
        ),
      );
      const telling = output.split('\n').filter((line) => TELLING.test(line));
      const report = telling.join('\n') || output.slice(-2_000);
      assert.equal(error, null, report);
      // The tests start another agent if the first one does not answer.
      assert.ok(!output.includes('the member ended by itself'), report);
      assert.match(output, /--- PASS/);
    });
});
