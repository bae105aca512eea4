/** The filter language of topics, and which policies of queues and topics are accepted. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ApplyMeter } from '@synod/coordination/state/apply-meter.ts';
import { refuseUnenforced } from '../../../src/capabilities/queues/model/access-policy.ts';
import { readAttributes } from '../../../src/capabilities/queues/model/queue-attributes.ts';
import { compileFilter } from '../../../src/capabilities/queues/topics/filter-policy.ts';
import { withTopicAttributes } from '../../../src/capabilities/queues/topics/topic-attributes.ts';

let pauses = 0;

function filterOf(policy: unknown): (fields: unknown) => boolean {
  const filter = compileFilter(JSON.stringify(policy), 'MessageBody')!;
  return (fields) => {
    const meter = new ApplyMeter({ keysATurn: 100, bytesATurn: 10_000 });
    const steps = filter(fields, meter);
    for (pauses = 0; ; pauses++, meter.refill()) {
      const step = steps.next();
      if (step.done) return step.value;
    }
  };
}

test('each condition takes the values that it should', () => {
  const cases: [condition: unknown, matching: unknown[], others: unknown[]][] = [
    ['a', ['a', ['b', 'a']], ['A', [], undefined]],
    [5, [5], ['5']],
    [null, [null], [undefined, false]],
    [{ prefix: 'ab' }, ['abc'], ['cab', 1]],
    [{ suffix: '.png' }, ['a.png'], ['a.png.txt']],
    [{ 'equals-ignore-case': 'Ab' }, ['aB'], ['abc']],
    [{ wildcard: 'a*b*b' }, ['abb', 'a-b-b'], ['ab', 'abbc']],
    [{ wildcard: 'a\\*' }, ['a*'], ['ab']],
    [{ cidr: '10.0.0.0/24' }, ['10.0.0.255'], ['10.0.1.0', 'x', '::1']],
    [{ cidr: 'fd00::/8' }, ['fd12::1'], ['fe80::1']],
    [{ numeric: ['>', 0, '<=', 5] }, [0.1, 5], [0, 5.1, '1']],
    [{ numeric: ['=', 301.5] }, [3.015e2], [301]],
    [{ exists: true }, ['', null], [undefined, { a: 1 }]],
    [{ exists: false }, [undefined], ['a']],
    [{ 'anything-but': ['a', 0] }, ['b', 1, ['a', 'b']], ['a', 0, ['a'], undefined]],
    [{ 'anything-but': { prefix: 'a' } }, ['ba'], ['ab']],
  ];
  for (const [condition, matching, others] of cases) {
    const passes = (k: unknown) => filterOf({ k: [condition] })(JSON.parse(JSON.stringify({ k })));
    assert.deepEqual([...matching, ...others].filter(passes), matching, JSON.stringify(condition));
  }
});

test('keys are joined by and, $or by or, and nested keys match in one item of a list', () => {
  const either = filterOf({ a: [1], $or: [{ b: [1] }, { c: { d: [1] } }] });
  const bodies = [{ a: 1, b: 1 }, { a: 1, c: { d: 1 } }, { a: 1 }, { b: 1 }, 'text'];
  assert.deepEqual(bodies.map(either), [true, true, false, false, false]);
  const item = filterOf({ items: { a: [1], b: [1] } });
  assert.deepEqual([{ items: [{}, { a: 1, b: 1 }] }, { items: [{ a: 1 }, { b: 1 }] }].map(item), [
    true,
    false,
  ]);
  assert.ok(filterOf({ a: { b: [{ exists: false }] }, constructor: [{ exists: false }] })({}));
  assert.ok(filterOf({ 'a.b': [1] })({ a: { b: 1 } }));
});

test('a dot in a name is the same as nesting, in the filter and in the message', () => {
  const forms = (c: unknown) => [{ a: { b: { c } } }, { 'a.b': { c } }, { a: { 'b.c': c } }, { 'a.b.c': c }];
  const present = [...forms(1), { 'a.b': [{}, { c: 1 }] }, { 'a.b.c': 2, a: { b: { c: 1 } } }];
  const absent = [{ 'a.bc': 1 }, { 'a.b.c.d': 1 }, { 'a.b': 1 }];
  for (const policy of forms([1]))
    assert.deepEqual([...present, ...forms(2), ...absent].filter(filterOf(policy)), present);
  for (const policy of forms([{ exists: false }]))
    assert.deepEqual([...forms(1), { a: { d: 1 }, 'a.b.c': 1 }, ...absent].filter(filterOf(policy)), absent);
  assert.ok(filterOf({ a: { b: [1], c: [2] } })({ a: { b: 1 }, 'a.c': 2 }));
});

test('AD15 the work for a name grows with its dots, not with the ways to divide it', () => {
  const name = 'a.'.repeat(2_000);
  assert.ok(filterOf({ [name]: [1] })({ [name]: 1 }));
  assert.ok(pauses >= 19 && pauses < 200, `${pauses} pauses`);
});

test('a wrong filter is refused with its cause', () => {
  const many = (length: number) => Array.from({ length }, (_, at) => at);
  const cases: [unknown, RegExp][] = [
    [[], /JSON object/],
    [{ a: 'x' }, /object or an array/],
    [{ a: [] }, /Empty arrays/],
    [{ a: [{ like: 'x' }] }, /Unrecognized match type like/],
    [{ a: [{ prefix: 1 }] }, /must be a string/],
    [{ a: [{ numeric: ['<', 5, '>', 0] }] }, /bottom/],
    [{ a: [{ cidr: '10.0.0.0/33' }] }, /block of addresses/],
    [{ $or: [{ a: [1] }] }, /two objects/],
    [Object.fromEntries(many(6).map((key) => [key, [1]])), /5 keys/],
    [{ a: many(10), b: many(16) }, /too complex/],
  ];
  for (const [policy, message] of cases) assert.throws(() => filterOf(policy), message);
  assert.throws(() => compileFilter('{"a":{"b":[1]}}', 'MessageAttributes'), /nested/);
});

const OWNER = { kind: 'queue', name: 'q' } as const;

test('a policy is accepted only if it asks for what is already so, or was stored before', () => {
  const account = '000000000000';
  const textOf = (statement: object) =>
    JSON.stringify({ Statement: { Effect: 'Allow', Action: 'sqs:SendMessage', ...statement } });
  const from = (arn: string) => ({ ArnEquals: { 'aws:SourceArn': arn } });
  for (const statement of [
    { Principal: { Service: 'sns.amazonaws.com' }, Condition: from('arn:aws:sns:eu-west-1:123456789012:t') },
    { Principal: '*', Condition: from('arn:aws:s3:::photos') },
    { Principal: { AWS: '*' }, Condition: { StringEquals: { 'AWS:SourceOwner': account } } },
    { Principal: { AWS: `arn:aws:iam::${account}:root` } },
  ])
    refuseUnenforced({ next: textOf(statement), account, owner: OWNER });
  for (const statement of [
    { Principal: '*' },
    { Principal: { AWS: '111122223333' } },
    { Principal: { Service: 'events.amazonaws.com' } },
    { Effect: 'Deny', Principal: { AWS: account } },
    { NotPrincipal: { AWS: account } },
    { Principal: { AWS: account }, Condition: { IpAddress: { 'aws:SourceIp': '10.0.0.0/8' } } },
  ]) {
    const next = textOf(statement);
    assert.throws(() => refuseUnenforced({ next, account, owner: OWNER }), /would not enforce/, next);
    refuseUnenforced({ next, present: next, account, owner: OWNER });
  }
});

test('a policy whose statements are in the wrong place is refused, unless it was stored before', () => {
  const deny = { Effect: 'Deny', Principal: '*' };
  for (const policy of [deny, { statement: [deny] }, { Statement: [[deny]] }, { Policy: '{}' }]) {
    const change = { next: JSON.stringify(policy), account: '0', owner: OWNER };
    assert.throws(() => refuseUnenforced(change), /cannot read its field/);
    refuseUnenforced({ ...change, present: change.next });
  }
});

test('a policy may have a byte order mark, and an error of syntax is told with its line', () => {
  for (const read of [
    (text: string) => readAttributes([['Policy', text]], false).Policy,
    (text: string) => withTopicAttributes({}, [['Policy', text]], false)['Policy'],
  ]) {
    assert.equal(read('\ufeff{"Id":"a"}\r\n'), '{"Id":"a"}\r\n');
    assert.throws(() => read('{"Id":"a",\n}'), /line 2/);
  }
  assert.throws(() => compileFilter('{"a":[1],\n}', 'MessageBody'), /line 2/);
});

test('AD15 a filter pauses within long lists and between long texts', () => {
  const numbers = Array.from({ length: 2_000 }, (_, at) => at);
  for (const [rule, a] of [
    [[1_999], numbers],
    [[{ 'anything-but': numbers }], -1],
    [{ b: [1_999] }, numbers.map((b) => ({ b }))],
    [[...Array(20).fill({ suffix: 'y' }), { suffix: 'x' }], 'x'.repeat(10_000)],
  ]) {
    assert.ok(filterOf({ a: rule })({ a }));
    assert.ok(pauses >= 19, `${pauses} pauses`);
  }
});
