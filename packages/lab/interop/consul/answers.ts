/** Requests to Consul's HTTP API and their answers. The rows run in order, on a new cluster. */

/** A string is the whole body, with every index as 0 and every UUID as `U`. Any other value but a pattern is the body's JSON. */
export type AnswerRow = readonly [
  request: string,
  status: number,
  answer: unknown,
  body?: unknown,
  headers?: Readonly<Record<string, string | null>>,
];

const INDEXES = { CreateIndex: 0, ModifyIndex: 0 };
const UUID = '11111111-2222-3333-4444-555555555555';
const UNKNOWN_PATH = 'Invalid URL path: not a recognized HTTP API endpoint\n';
const UNDECODED = /^Request decode failed: /;
const UNPARSED = /^Failed to parse body: /;
const BAD_FILTER = /^Failed to create boolean expression evaluator: /;
const NO_SERVICE = 'Unknown service ID "x". Ensure that the service ID is passed, not the service name.';
const NO_CHECK = 'Unknown check ID "x". Ensure that the check ID is passed, not the check name.';
const TOO_LARGE = 'x'.repeat(524_289);
const PROXY = { Mode: '', MeshGateway: {}, Expose: {} };
const WEIGHTS = { Passing: 1, Warning: 1 };

const PLACE = { Node: 'Db.One', Address: '127.0.0.9' };
const MACHINE = { ID: '', ...PLACE, Datacenter: 'dc1', TaggedAddresses: null };
const NODE = { ...MACHINE, Meta: null, ...INDEXES };
const INSTANCE = {
  ID: 'Sql.Main',
  Service: 'Sql.Main',
  Tags: [],
  Address: '',
  Weights: WEIGHTS,
  EnableTagOverride: false,
};
const SERVICE = { ...INSTANCE, Meta: null, Proxy: PROXY, Connect: {}, PeerName: '', ...INDEXES };
const CHECK = {
  Node: 'Db.One',
  CheckID: 'up',
  Name: 'up',
  Status: 'critical',
  Notes: '',
  Output: '',
  ServiceID: '',
  ServiceName: '',
  ServiceTags: [],
  Type: '',
  Interval: '',
  Timeout: '',
  ExposedPort: 0,
  Definition: {},
  ...INDEXES,
};
const SERVICE_NODE = {
  ...MACHINE,
  NodeMeta: null,
  ServiceKind: '',
  ServiceID: 'Sql.Main',
  ServiceName: 'Sql.Main',
  ServiceTags: [],
  ServiceAddress: '',
  ServiceWeights: WEIGHTS,
  ServiceMeta: {},
  ServicePort: 0,
  ServiceSocketPath: '',
  ServiceEnableTagOverride: false,
  ServiceProxy: PROXY,
  ServiceConnect: {},
  ...INDEXES,
};
const PAIR = { LockIndex: 0, Key: 'A.b/c', Flags: 0, Value: null, ...INDEXES };
const SESSION = {
  ID: 'U',
  Name: '',
  Node: 'Db.One',
  LockDelay: 2e9,
  Behavior: 'release',
  TTL: '15.0s',
  NodeChecks: [],
  ServiceChecks: null,
  ...INDEXES,
};

const kv = (Verb: string, more: object = {}) => ({ KV: { Verb, Key: 'A.b/c', ...more } });
const node = (Verb: string, more: object = {}) => ({ Node: { Verb, Node: { ...PLACE, ...more } } });
const service = (Verb: string, more: object = {}) => ({
  Service: { Verb, Node: 'Db.One', Service: { ID: 'Sql.Main', Service: 'Sql.Main', ...more } },
});
const check = (Verb: string, more: object = {}) => ({
  Check: { Verb, Check: { Node: 'Db.One', CheckID: 'up', Name: 'up', ...more } },
});
const conflict = (operation: object, What: string): AnswerRow => [
  'PUT /v1/txn',
  409,
  { Results: null, Errors: [{ OpIndex: 0, What }] },
  [operation],
];
const badService = (answer: unknown, more: object): AnswerRow => [
  'PUT /v1/agent/service/register',
  400,
  answer,
  { Name: 'x', ...more },
];
const badSession = (answer: unknown, body: object): AnswerRow => [
  'PUT /v1/session/create',
  500,
  answer,
  body,
];
const badEntry = (status: number, answer: unknown, more: object): AnswerRow => [
  'PUT /v1/catalog/register',
  status,
  answer,
  { ...PLACE, ...more },
];
const each = (requests: readonly string[], status: number, answer: unknown): AnswerRow[] =>
  requests.map((request) => [request, status, answer]);
const withHeaders = (request: string, status: number, headers: NonNullable<AnswerRow[4]>): AnswerRow => [
  request,
  status,
  /^/,
  undefined,
  headers,
];
const ALL_THREE = {
  Results: [
    { Node: NODE },
    { Service: { ...SERVICE, Tags: null } },
    { Check: { ...CHECK, ServiceTags: null } },
  ],
  Errors: null,
};
const STALE = { ModifyIndex: 99_999 };

export const ANSWERS: Readonly<Record<string, readonly AnswerRow[]>> = {
  'every path': [
    ['/', 200, /^Consul Agent/],
    ['/elsewhere', 404, /not found/],
    ['/v1/nothing', 404, UNKNOWN_PATH, undefined, { 'x-consul-index': null }],
    ...each(['/v1/connect/intentions', '/v1/config/mesh', '/v1/peerings', '/v1/query'], 404, UNKNOWN_PATH),
    ['POST /v1/catalog/nodes', 405, 'method POST not allowed', undefined, { allow: 'OPTIONS,GET' }],
    withHeaders('OPTIONS /v1/txn', 200, { allow: 'OPTIONS,PUT' }),
    ['/v1/catalog/nodes?dc=other', 500, 'No path to datacenter'],
    ...each(['/v1/catalog/nodes?ns=a', '/v1/catalog/nodes?partition=a'], 400, /Enterprise/),
    ['/v1/catalog/nodes?index=-1', 400, 'Invalid index'],
    ['/v1/catalog/nodes?wait=1', 400, 'Invalid wait time'],
    ['/v1/catalog/nodes?max_stale=x', 400, 'Invalid max_stale value "x"'],
    [
      '/v1/catalog/nodes?stale&consistent',
      400,
      'Cannot specify ?stale with ?consistent, conflicting semantics.',
    ],
    [
      '/v1/catalog/nodes?cached&consistent',
      400,
      'Cannot specify ?cached with ?consistent, conflicting semantics.',
    ],
    ...each(
      ['(', 'Nothing==1', 'Node+matches+"("'].map((text) => `/v1/catalog/nodes?filter=${text}`),
      500,
      BAD_FILTER,
    ),
    ...Object.entries({
      leader: 'leader',
      consistent: 'consistent',
      stale: 'stale',
      'max_stale=1h': 'stale',
    }).map(([query, mode]) =>
      withHeaders(`/v1/catalog/nodes?${query}`, 200, {
        'x-consul-effective-consistency': mode,
        'x-consul-knownleader': 'true',
      }),
    ),
    withHeaders('/v1/catalog/services?cached', 200, { 'x-cache': 'HIT', age: '0' }),
    ['/v1/catalog/datacenters?pretty', 200, '[\n    "dc1"\n]\n', undefined, { 'x-consul-index': null }],
    ...each(
      ['/v1/acl/tokens', 'PUT /v1/acl/bootstrap', 'PUT /v1/agent/token/default'],
      401,
      'ACL support disabled',
    ),
  ],
  KV: [
    ['/v1/kv/?keys', 200, []],
    ...each(['/v1/kv/a', '/v1/kv/a?keys', '/v1/kv/?recurse'], 404, ''),
    ['PUT /v1/kv/A.b/c', 200, true],
    ['/v1/kv/A.b/c', 200, [PAIR], undefined, { 'x-consul-effective-consistency': null }],
    ['/v1/kv/a.b/c', 404, ''],
    ['/v1/kv/?keys&separator=/', 200, ['A.b/']],
    ...each(
      ['PUT /v1/kv/A.b/c?cas=0', 'PUT /v1/kv/A.b/c?cas=18446744073709551615', 'DELETE /v1/kv/A.b/c?cas=0'],
      200,
      false,
    ),
    ...each(['/v1/kv/', 'PUT /v1/kv/', 'DELETE /v1/kv/'], 400, 'Missing key name'),
    ...each(
      ['PUT /v1/kv/a?acquire=x&release=x', 'DELETE /v1/kv/a?cas=1&recurse'],
      400,
      /^Conflicting flags: /,
    ),
    ...each(
      ['PUT /v1/kv/a?flags=-1', 'PUT /v1/kv/a?cas=-1'],
      500,
      'strconv.ParseUint: parsing "-1": invalid syntax',
    ),
    [`PUT /v1/kv/a?acquire=${UUID}`, 500, 'invalid session "U"'],
    ['PUT /v1/kv/a', 413, /^Request body\(524289 bytes\) too large, max size: 524288 bytes/, TOO_LARGE],
    ['DELETE /v1/kv/%2F?recurse', 400, /should not begin with/],
  ],
  'catalogue and health': [
    [
      'PUT /v1/catalog/register',
      200,
      true,
      { ...PLACE, Service: { Service: 'Sql.Main' }, Check: { Name: 'up' } },
    ],
    ['/v1/catalog/nodes?filter=Node=="Db.One"', 200, [NODE]],
    ['/v1/catalog/service/sql.main', 200, [SERVICE_NODE]],
    ['/v1/catalog/node/db.one', 200, { Node: NODE, Services: { 'Sql.Main': SERVICE } }],
    ['/v1/catalog/node-services/Db.One', 200, { Node: NODE, Services: [SERVICE] }],
    ['/v1/health/service/SQL.MAIN?passing=false', 200, [{ Node: NODE, Service: SERVICE, Checks: [CHECK] }]],
    ...each(['/v1/health/node/Db.One', '/v1/health/state/critical'], 200, [CHECK]),
    ...each(
      [
        '/v1/health/service/Sql.Main?passing',
        '/v1/health/checks/Sql.Main',
        '/v1/catalog/service/x',
        '/v1/catalog/connect/x',
        '/v1/health/connect/x',
      ],
      200,
      [],
    ),
    ['/v1/catalog/node/x', 200, null],
    ['/v1/health/service/x?passing=x', 400, 'Invalid value for ?passing'],
    ...each(
      ['/v1/health/service/', '/v1/health/checks/', '/v1/catalog/service/'],
      400,
      'Missing service name',
    ),
    ...each(['/v1/health/node/', '/v1/catalog/node/'], 400, 'Missing node name'),
    ['/v1/health/state/', 400, 'Missing check state'],
    ...each(['PUT /v1/catalog/register', 'PUT /v1/catalog/deregister'], 400, 'Request decode failed: EOF'),
    badEntry(500, 'Must provide node', { Node: '' }),
    badEntry(500, 'Must provide address if SkipNodeUpdate is not set', { Address: '' }),
    badEntry(500, /^Bad node ID: /, { ID: 'x' }),
    badEntry(500, /^Must provide service name/, { Service: { ID: 'x' } }),
    badEntry(500, 'Invalid service address', { Service: { Service: 'x', Address: '0.0.0.0' } }),
    badEntry(500, /Missing service registration/, { Check: { Name: 'x', ServiceID: 'x' } }),
    badEntry(500, /does not match node/, { Check: { Name: 'x', Node: 'x' } }),
    badEntry(400, UNDECODED, { Check: { Name: 'x', Definition: { HTTP: 1 } } }),
    badEntry(400, UNDECODED, { Service: { Service: 'x', Proxy: { LocalServicePort: 'x' } } }),
    badEntry(400, UNDECODED, { Node: 'a\0b' }),
    ['PUT /v1/catalog/deregister', 500, 'Must provide node', {}],
    ['PUT /v1/catalog/deregister', 200, true, { Node: 'x' }],
  ],
  sessions: [
    [
      'PUT /v1/session/create',
      200,
      { ID: 'U' },
      { node: 'Db.One', ttl: '15.0s', lockdelay: 2, NodeChecks: [] },
    ],
    ...each(['/v1/session/list', '/v1/session/node/db.one'], 200, [SESSION]),
    [`/v1/session/info/${UUID}`, 200, []],
    [`PUT /v1/session/destroy/${UUID}`, 200, true],
    [`PUT /v1/session/renew/${UUID}`, 404, "Session id 'U' not found"],
    ...each(
      ['PUT /v1/session/destroy/', 'PUT /v1/session/renew/', '/v1/session/info/'],
      400,
      'Missing session',
    ),
    ['PUT /v1/session/create', 400, UNDECODED, { LockDelay: 'x' }],
    badSession("Invalid Session TTL '1000000000', must be between [10s=24h0m0s]", { TTL: '1s' }),
    badSession('Missing node registration', { Node: 'x' }),
    badSession("Missing check 'x' registration", { Checks: ['x'], NodeChecks: [] }),
    badSession("Check 'up' is in critical state", { Node: 'Db.One', NodeChecks: ['up'] }),
    badSession("Invalid Behavior setting 'x'", { Behavior: 'x' }),
  ],
  transactions: [
    [
      'PUT /v1/txn',
      200,
      { Results: [{ KV: PAIR }], Errors: null },
      [kv('get')],
      { 'x-consul-knownleader': 'true' },
    ],
    ['PUT /v1/txn', 200, ALL_THREE, [node('get'), service('get'), check('get')]],
    conflict(kv('get', { Key: 'x' }), 'key "x" doesn\'t exist'),
    conflict(kv('set', { Key: '' }), 'Must provide key'),
    conflict(kv('cas'), 'failed to set key "A.b/c", index is stale'),
    conflict(kv('check-not-exists'), 'key "A.b/c" exists'),
    conflict(
      kv('check-session', { Session: 'x' }),
      'failed session check for key "A.b/c", current session "" != "x"',
    ),
    conflict(kv('lock'), 'missing session'),
    conflict(node('x'), 'unknown Node verb "x"'),
    conflict(node('get', { Node: 'x' }), 'node "x" doesn\'t exist'),
    conflict(node('set', { Node: '' }), 'Must provide node'),
    conflict(node('cas'), 'failed to set node "Db.One", index is stale'),
    conflict(node('delete-cas', STALE), 'failed to delete node "Db.One", index is stale'),
    conflict(service('get', { ID: 'x' }), 'service "x" on node "Db.One" doesn\'t exist'),
    conflict(service('cas', STALE), 'failed to set service "Sql.Main" on node "Db.One", index is stale'),
    conflict(check('delete-cas', STALE), 'failed to delete check "up" on node "Db.One", index is stale'),
    ['PUT /v1/txn', 409, /"OpIndex":2/, [kv('delete'), node('delete'), service('get')]],
    ['PUT /v1/txn', 409, /"OpIndex":1/, [node('delete'), kv('check-not-exists')]],
    ['/v1/session/list', 200, [SESSION]],
    ['PUT /v1/txn', 200, { Results: [], Errors: null }, [check('delete'), service('delete'), node('delete')]],
    ['/v1/session/list', 200, []],
    ['PUT /v1/txn', 200, ALL_THREE, [node('cas'), service('set'), check('set')]],
    ...[
      '{',
      [kv('cas', { Index: -1 })],
      [kv('set', { Flags: -1 })],
      [kv('set', { Value: '?' })],
      [{ KV: 1 }],
    ].map((body): AnswerRow => ['PUT /v1/txn', 400, UNPARSED, body]),
    ['PUT /v1/txn', 413, 'Transaction contains too many operations (129 > 128)', Array(129).fill(kv('get'))],
    ['PUT /v1/txn', 413, /^Request body too large, max size: 524288 bytes/, TOO_LARGE],
  ],
  agent: [
    ...each(['/v1/agent/services', '/v1/agent/checks'], 200, {}),
    ['PUT /v1/agent/service/register', 200, '', { name: 'Sql.Main', Check: {} }, { 'content-type': null }],
    ['/v1/agent/services', 200, { 'Sql.Main': { ...INSTANCE, Meta: {}, Port: 0, Datacenter: 'dc1' } }],
    ['/v1/agent/health/service/id/Sql.Main?format=text', 200, 'passing'],
    ['PUT /v1/agent/check/register', 200, '', { Name: 'c', TTL: '1h', service_id: 'Sql.Main' }],
    ['PUT /v1/agent/service/register?replace-existing-checks=false', 200, '', { Name: 'Sql.Main' }],
    withHeaders('/v1/agent/health/service/name/Sql.Main', 503, { 'x-consul-reason': 'critical' }),
    ['PUT /v1/agent/check/warn/c', 200, ''],
    [
      '/v1/agent/health/service/id/Sql.Main',
      429,
      /"AggregatedStatus":"warning".*"Definition":\{"Interval":"0s"/,
    ],
    ['/v1/agent/health/service/id/x', 404, { AggregatedStatus: 'critical', Service: null, Checks: null }],
    ['/v1/agent/health/service/name/x?format=text', 404, 'ServiceName x Not Found'],
    badService('Missing service name', { Name: '' }),
    badService('Invalid service address', { Address: '::' }),
    badService(/^Invalid check: /, { Check: { Interval: '1s' } }),
    badService("Status for checks must 'passing', 'warning', 'critical'", {
      Check: { TTL: '1s', Status: 'x' },
    }),
    badService(/^Invalid Service Meta: /, { Meta: { 'a.b': '' } }),
    badService(/^Invalid Weights: /, { Weights: { Passing: -1 } }),
    badService(UNDECODED, { Port: '80' }),
    ['/v1/agent/service/x', 404, 'unknown service ID: x'],
    ...each(
      ['PUT /v1/agent/service/deregister/x', 'PUT /v1/agent/service/maintenance/x?enable=true'],
      404,
      NO_SERVICE,
    ),
    ...each(
      ['PUT /v1/agent/maintenance', 'PUT /v1/agent/service/maintenance/x'],
      400,
      'Missing value for enable',
    ),
    ['PUT /v1/agent/maintenance?enable=x', 400, 'Invalid value for enable: "x"'],
    ['PUT /v1/agent/check/register', 400, 'Missing check name', {}],
    ['PUT /v1/agent/check/register', 400, 'Bad check status', { Name: 'x', TTL: '1s', Status: 'x' }],
    ['PUT /v1/agent/check/register', 400, /^Invalid check: /, { Name: 'x' }],
    [
      'PUT /v1/agent/check/register',
      404,
      'ServiceID "x" does not exist',
      { Name: 'x', TTL: '1s', ServiceID: 'x' },
    ],
    ...each(
      ['deregister', 'pass', 'warn', 'fail'].map((verb) => `PUT /v1/agent/check/${verb}/x`),
      404,
      NO_CHECK,
    ),
    ['PUT /v1/agent/check/update/c', 400, "Invalid check status: 'x'", { Status: 'x' }],
    ['PUT /v1/agent/service/maintenance/Sql.Main?enable=true', 200, ''],
    ['PUT /v1/agent/check/pass/_service_maintenance:Sql.Main', 500, /does not have associated TTL/],
    ['PUT /v1/agent/join/127.0.0.9:1', 500, /^1 error occurred/],
    ['/v1/agent/self', 200, /^\{"Config":\{"Datacenter":"dc1"/],
    ['/v1/agent/members', 200, /"Status":1,"ProtocolMin":1,"ProtocolMax":5,"ProtocolCur":2/],
    ['/v1/agent/version', 200, /"HumanVersion"/],
    ['/v1/agent/metrics?format=prometheus', 200, /^consul_state_services 2$/m],
  ],
  'events and operators': [
    [
      'PUT /v1/event/fire/e?node=^x$',
      200,
      {
        ID: 'U',
        Name: 'e',
        Payload: null,
        NodeFilter: '^x$',
        ServiceFilter: '',
        TagFilter: '',
        Version: 1,
        LTime: 0,
      },
    ],
    ['PUT /v1/event/fire/e?service=Sql&tag=x', 200, /"TagFilter":"x"/],
    ['/v1/event/list', 200, []],
    ['PUT /v1/event/fire/e?service=Sql', 200, /"ServiceFilter":"Sql"/],
    ['/v1/event/list?index=1', 200, /"ServiceFilter":"Sql"/],
    ['PUT /v1/event/fire/', 400, 'Missing name'],
    ['PUT /v1/event/fire/e?node=(', 500, /^Invalid node filter: /],
    ['PUT /v1/event/fire/e?tag=x', 500, 'Cannot provide tag filter without service filter'],
    ['/v1/status/leader', 200, '"127.0.0.1:8300"', undefined, { 'x-consul-index': null }],
    ['/v1/status/peers', 200, /^\["127.0.0.1:8300"/],
    ...each(['/v1/coordinate/nodes', '/v1/operator/keyring'], 200, []),
    ['/v1/operator/raft/configuration', 200, /"Leader":true/],
    ['/v1/operator/autopilot/health', 200, /^\{"Healthy":true,"FailureTolerance":1,/],
    ['PUT /v1/snapshot', 400, /nothing was changed/, 'x'],
  ],
};
