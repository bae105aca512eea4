/** Consul's service files as people write them, and what an agent says about wrong ones. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { readAgentFiles } from '../../../src/capabilities/consul/agent/config-files.ts';
import { repairsOf } from '../../../src/capabilities/consul/agent/node-repairs.ts';
import { checkFacts, serviceFacts } from '../../../src/capabilities/consul/agent/registrations.ts';

const directory = mkdtempSync(join(tmpdir(), 'synod-agent-files-'));
after(() => rmSync(directory, { recursive: true }));
writeFileSync(join(directory, 'web.hcl.bak'), 'not read');
symlinkSync('nowhere', join(directory, '.#web.hcl'));

function read(content: string | Buffer) {
  writeFileSync(join(directory, 'web.hcl'), content);
  return readAgentFiles([directory], false);
}

function recordsOf(content: string | Buffer) {
  const [service, ...checks] = read(content).registrations;
  return { services: [serviceFacts(service!, 'n')], checks: checks.map((one) => checkFacts(one, 'n')) };
}

const HCL = `# The shop
service {
  name = "web" // its name
  port = 80
  tags = ["a#b",]
  meta { Git_Commit = 7 }
  tagged_addresses "wan" { address = "192.0.2.1", port = 443 }
  /* two
     checks */
  check {
    http = "http://localhost/up"
    header = { X-Key = ["k"] }
    tls_skip_verify = true
    interval = "10s"
    body = <<-END
      {"a": 1}
      END
  }
  check { ttl = "30s" }
}`;
const AS_JSON = {
  Name: 'web',
  Port: '80',
  Address: null,
  Tags: 'a#b',
  Meta: [{ Git_Commit: '7' }],
  TaggedAddresses: { wan: { Address: '192.0.2.1', Port: 443 } },
  Check: {},
  Checks: [
    {
      HTTP: 'http://localhost/up',
      Header: { 'X-Key': 'k' },
      TLSSkipVerify: 'true',
      Interval: '10s',
      Body: '{"a": 1}\n',
    },
    { TTL: '30s' },
  ],
};

test('all spellings of a service give the same records', () => {
  const expected = recordsOf(HCL);
  assert.deepEqual(expected.services[0]!.meta, [{ name: 'Git_Commit', value: '7' }]);
  assert.deepEqual(
    expected.checks.map(({ id, type }) => `${id} ${type}`),
    ['service:web:1 http', 'service:web:2 ttl'],
  );
  for (const content of [
    `\ufeff${HCL.replaceAll('\n', '\r\n')}`,
    Buffer.from(`\ufeff${HCL}`, 'utf16le'),
    `${HCL.replace('service {', 'services = [{')}]`,
    JSON.stringify({ Service: AS_JSON }),
    `// generated\n{"services": [${JSON.stringify(AS_JSON)},],}`,
  ])
    assert.deepEqual(recordsOf(content), expected);
});

test('a catalogue that has the records needs no repair', () => {
  assert.deepEqual(repairsOf('n', read(HCL).registrations, JSON.parse(JSON.stringify(recordsOf(HCL)))), []);
});

test('other settings of an agent are named, but not their values', () => {
  const { name, address, ignored } = read(
    'node_name = "shop"\nadvertise_addr = "{{ GetPrivateIP }}"\nacl { tokens { agent = "secret" } }',
  );
  assert.deepEqual([name, address], ['shop', undefined]);
  assert.deepEqual(ignored, [`advertise_addr (${directory}/web.hcl:2)`, `acl (${directory}/web.hcl:3)`]);
});

test('an error names the file, the line and the remedy', () => {
  for (const [content, problem] of [
    [HCL.replace('check { ttl', 'chek { ttl'), /web.hcl:19: unknown field "chek"/],
    [HCL.replace('"30s"', '30'), /:19: .*invalid duration "30"/],
    [HCL.replace('"web"', 'web'), /:3: .*double quotes/],
    [HCL.replace('"web"', '"web'), /:3: .*a string without an end/],
    [HCL.replace('port = 80', 'port = 80 Port = 81'), /:4: "Port" is given twice/],
    [`${HCL}\n${HCL}`, /:22: the service "web" is also defined at .*:2: give each/],
    ['check { id = "c", args = ["true"], interval = "1s" }', /:1: .*--enable-local-script-checks/],
    ['data_dir = "C:\\consul"', /:1: .*write a backslash as/],
    [JSON.stringify(AS_JSON), /:1: a definition must be inside "service"/],
    [Buffer.from('\n# caf\xe9 ', 'latin1'), /:2: .*save the file as UTF-8/],
    [`a = ${'['.repeat(100_000)}`, /:1: expected at most 64 levels/],
  ] as const)
    assert.throws(() => read(content), problem);
});
