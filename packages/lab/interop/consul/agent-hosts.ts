/** Three members and two application hosts with agents, on which HashiCorp's programs run with their default addresses. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { AGENT_SILENT_AFTER_MS } from '@synod/coordination/catalogue/agent-nodes.ts';
import { until } from '@synod/network/test/until.ts';
import { ShellMachine, threeJoinedMembers } from '../../harness/shell-machines.ts';

const BARE_AGENT = 'synod agent --data-dir synod-agent';
const AGENT = `${BARE_AGENT} --config-file web.hcl`;
const WEB =
  'service { name = "web", port = 8080, check { http = "http://localhost:8080", interval = "1s" } }';
const VAULT = `storage "consul" { path = "apps/vault/" }
listener "tcp" { address = "0.0.0.0:8200", tls_disable = true }
disable_mlock = true`;
const dig = (name: string): string => `dig +short @127.0.0.1 -p 8600 ${name} | sort | xargs`;
const vault = (words: string): string => `VAULT_ADDR=http://127.0.0.1:8200 vault ${words}`;
const step = (title: string): void =>
  void process.stdout.write(`${Math.round(process.uptime())} s: ${title}\n`);

const { first, members } = await threeJoinedMembers(`--consensus ${process.argv[2]} --with postgres`);
const [a, b] = [new ShellMachine('a', 11), new ShellMachine('b', 12)];
await first.admin('synod role add apps; synod role grant-permission apps readwrite --prefix apps/');
const token = await first.admin('synod token create --role agent --grant apps');

step('refused tokens and names leave nothing behind');
await assert.rejects(a.run(`${BARE_AGENT} ${token.slice(0, -9)}`), /synod agent: .*token/);
await assert.rejects(
  a.run(`${BARE_AGENT} ${await first.admin('synod token create')}`),
  /synod agent: .*token/,
);
await assert.rejects(a.run(`${BARE_AGENT} ${token} --name m2`), /name of a member/);
assert.ok(!existsSync(`${a.directory}/synod-agent`));

step('checks of localhost, DNS and consul-template');
const startWeb = (host: ShellMachine) =>
  host.start(`${process.execPath} -e 'http.createServer((_, page) => page.end()).listen(8080, "127.0.0.1")'`);
for (const host of [a, b]) host.write('web.hcl', WEB);
let agentOfA = a.start(`${AGENT} --name a ${token}`);
const agentOfB = b.start(`env SYNOD_TOKEN=${token} ${AGENT} --name b`);
await b.shows('consul members || true', /^a +10.77.0.11:8301 +alive +client[\s\S]*^b .*alive/m);
b.write(
  'web.tpl',
  '{{ range service "web" }}{{ .Node }}:{{ .Port }} {{ end }}{{ keyOrDefault "apps/word" "" }}',
);
b.start('consul-template -template web.tpl:web.txt');
startWeb(a);
await b.shows('cat web.txt', /^a:8080$/);
startWeb(b);
await b.shows(dig('+tcp web.service.consul'), /^10.77.0.11 10.77.0.12$/);

step('consul maint, services register and reload; SIGHUP');
await a.run('consul maint -enable');
await b.shows('cat web.txt', /^b:8080$/);
await a.run('consul maint -disable; consul services register -name mail -port 25');
for (const host of [a, b]) host.write('web.hcl', `${WEB}\nservice { name = "more" }`);
await a.run(`${AGENT} --validate; consul reload`);
b.write('wrong.hcl', 'service { nme = "web" }');
await assert.rejects(b.run(`${AGENT} --config-file wrong.hcl --validate`), /wrong.hcl:1/);
agentOfB.kill('SIGHUP');
await b.shows(dig('more.service.consul'), /^10.77.0.11 10.77.0.12$/);

step('a lock and a registration outlive a restart of the agent');
const { ID } = JSON.parse(await a.run('curl -sf -X PUT localhost:8500/v1/session/create'));
await a.run(`consul kv put -acquire -session ${ID} apps/leader a`);
agentOfA.kill();
await once(agentOfA, 'exit');
agentOfA = a.start(
  /^ExecStart=(.*)/m.exec(await a.run('synod service install --data-dir synod-agent --print'))![1]!,
);
await a.shows('curl -s localhost:8500/v1/agent/services', /mail/);

step('Vault and consul lock');
let keys: { unseal_keys_hex: string[]; root_token: string } | undefined;
for (const host of [a, b]) {
  host.write('vault.hcl', `${VAULT}\napi_addr = "http://${host.address}:8200"`);
  host.start('vault server -config vault.hcl');
  await host.shows(vault('status || true'), /Sealed/);
  keys ??= JSON.parse(await host.run(vault('operator init -key-shares 1 -key-threshold 1 -format json')));
  await host.run(vault(`operator unseal ${keys!.unseal_keys_hex[0]}`));
  await b.shows(
    dig(`${host === a ? 'active' : 'standby'}.vault.service.consul`),
    new RegExp(`^${host.address}$`),
  );
}
await a.run(
  `export VAULT_TOKEN=${keys!.root_token}; ${vault('secrets enable kv')}; ${vault('kv put kv/db word=open')}`,
);
const locker = a.start('consul lock apps/job "echo held > job; sleep 1000"');
await a.shows('cat job', /held/);
const holders = async (): Promise<string[]> =>
  (await b.run('curl -sf "localhost:8500/v1/kv/apps/?recurse"')).match(/"Session":"[^"]+"/g) ?? [];
const held = await holders();
assert.equal(held.length, 3);

/** For longer than a node takes to fail. */
async function locksStay(): Promise<void> {
  const endMs = performance.now() + AGENT_SILENT_AFTER_MS + 4_000;
  const look = async (): Promise<boolean> => {
    const now = await holders().catch(() => undefined);
    assert.deepEqual([now ?? held, locker.exitCode], [held, null], a.log.slice(-3_000));
    return now !== undefined && performance.now() > endMs;
  };
  await until('the cluster answers', look, { everyMs: 500 });
}

async function clientsWork(word: string): Promise<void> {
  const asRoot = `. ${first.directory}/data/admin.env;`;
  await a.shows(`${asRoot} ETCDCTL_ENDPOINTS=https://localhost:2379 etcdctl put apps/word ${word}`, /OK/);
  await b.shows('cat web.txt', new RegExp(`^a:8080 b:8080 ${word}$`));
  await a.shows(`${asRoot} PGSSLMODE=verify-full psql -h localhost -p 5432 -Atc 'select 6 * 7'`, /^42$/);
}

step('a killed leader costs no lock');
const memberAt = (text: string) => members.find(({ machine }) => text.includes(`${machine.address}:`))!;
const leader = memberAt(await a.run('curl -s localhost:8500/v1/status/leader'));
leader.child.kill('SIGKILL');
await locksStay();
await clientsWork('killed');
leader.child = leader.machine.start(leader.command);
await first.shows('. data/admin.env; synod health', /./);

for (const fault of ['silent', 'leaderless']) {
  step(`a ${fault} member costs no lock`);
  const { Stats } = JSON.parse(await a.run('curl -s localhost:8500/v1/agent/self'));
  const { machine } = memberAt(Stats.consul.server_addr);
  const cutOff = [...members.map((member) => member.machine), ...(fault === 'silent' ? [a, b] : [])].filter(
    (other) => other !== machine,
  );
  const routes = (verb: string) =>
    machine.run(cutOff.map(({ address }) => `ip route ${verb} blackhole ${address}`).join(';'));
  await routes('add');
  await locksStay();
  await clientsWork(fault);
  await routes('delete');
  await machine.shows(`curl -sk https://${machine.address}:2379/health`, /true/);
}

a.setLink('down');
const lostMs = performance.now();
await b.shows(dig('web.service.consul'), /^10.77.0.12$/);
assert.deepEqual(await holders(), []);
const tookMs = Math.round(performance.now() - lostMs);
step(`a lost host has freed its locks and left DNS after ${tookMs} ms`);
assert.ok(tookMs < 15_000);
assert.match(await b.run('consul members'), /^a .*failed/m);
assert.equal(await a.run(dig('web.service.consul')), '10.77.0.11 10.77.0.12');
await b.shows(dig('active.vault.service.consul'), /^10.77.0.12$/);
await b.shows(`VAULT_TOKEN=${keys!.root_token} ${vault('kv get -field word kv/db')}`, /^open$/);

step('the host returns and leaves');
await b.run(
  `consul force-leave -token "$(. ${first.directory}/data/admin.env; echo "$CONSUL_HTTP_TOKEN")" a`,
);
assert.doesNotMatch(await b.run('consul members'), /^a /m);
a.setLink('up');
await b.shows(dig('mail.service.consul'), /^10.77.0.11$/);
await Promise.all([once(agentOfA, 'exit'), a.run('consul leave')]);
assert.doesNotMatch(await b.run('consul members'), /^a /m);

step('an agent puts back what a restored cluster lacks, and ends when it is revoked');
await first.admin('synod backup create ./backups');
await b.run('consul services register -name late');
for (const { child } of members) child.kill();
await Promise.all(members.map(({ child }) => once(child, 'exit')));
assert.match(await b.run('consul maint -enable -service late -reason paint; consul maint'), /paint/);
await first.run('mv data lost');
first.start(`${members[0]!.command} --restore ./backups --cluster-key lost/cluster.key`);
await first.shows('. data/admin.env; consul catalog services', /late/);
const { tokenId } = JSON.parse(await b.run('cat synod-agent/agent.json'));
await Promise.all([once(agentOfB, 'exit'), first.admin(`synod token revoke ${tokenId}`)]);
assert.deepEqual([agentOfA.exitCode, agentOfB.exitCode], [0, 1]);
assert.match(b.log, /its token was revoked/);
// The namespaces end with this process, and so does everything in them.
process.exit(0);
