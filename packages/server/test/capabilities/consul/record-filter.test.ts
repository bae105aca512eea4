/** go-bexpr's language: what parses, what it means, and what is refused. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { list, map, record, recordFilter } from '../../../src/capabilities/consul/filter/record-filter.ts';
import { RegularExpression } from '../../../src/capabilities/consul/filter/regular-expression.ts';

const SHAPE = record({
  Node: record({ Node: 'text', Meta: map('text') }),
  Service: record({ Service: 'text', Tags: list('text'), Port: 'number', EnableTagOverride: 'boolean' }),
  Checks: list(record({ Status: 'text', Name: 'text' })),
});

const WEB = {
  Node: { Node: 'n1', Meta: { rack: '7', 'a.b': 'dots' } },
  Service: { Service: 'web', Tags: ['v1', 'eu'], Port: 80, EnableTagOverride: false },
  Checks: [
    { Status: 'passing', Name: 'serfHealth' },
    { Status: 'warning', Name: 'load' },
  ],
};

const passes = (filter: string, one: unknown = WEB): boolean => recordFilter(filter, SHAPE)(one);

test('every operator', () => {
  const cases: readonly (readonly [string, boolean])[] = [
    ['Service.Service == web', true],
    ['Service.Service=="web"', true],
    ['Service.Service != `web`', false],
    ['v1 in Service.Tags', true],
    ['"v2" not in Service.Tags', true],
    ['Service.Tags contains eu', true],
    ['Service.Tags not contains eu', false],
    ['Service.Tags is empty', false],
    ['Service.Tags is not empty', true],
    ['Service.Service matches "^w.b$"', true],
    ['Service.Service not matches "^w.b$"', false],
    ['Service.Port == 80', true],
    ['Service.EnableTagOverride == false', true],
    ['Node.Meta.rack == 7', true],
    ['Node.Meta["a.b"] == dots', true],
    ['rack in Node.Meta', true],
    ['Service.Service contains eb', true],
  ];
  for (const [filter, expected] of cases) assert.equal(passes(filter), expected, filter);
});

test('"not" binds closer than "and", and "and" closer than "or"', () => {
  const [yes, no] = ['Service.Port == 80', 'Service.Port == 81'];
  assert.equal(passes(`${yes} or ${no} and ${no}`), true);
  assert.equal(passes(`(${yes} or ${no}) and ${no}`), false);
  assert.equal(passes(`not ${no} and ${no}`), false);
  assert.equal(passes(`not (${no} and ${yes})`), true);
  assert.equal(passes(` ( not not ${yes} ) `), true);
});

test('an absent key of a map is equal to nothing, and a list holds if one of its items does', () => {
  assert.equal(passes('Node.Meta.absent == x'), false);
  assert.equal(passes('Node.Meta.absent != x'), true);
  assert.equal(passes('Node.Meta.absent is empty'), true);
  assert.equal(passes('Node.Meta.rack == 7', { Node: { Node: 'n', Meta: null } }), false);
  assert.equal(passes('Checks.Status == warning'), true);
  assert.equal(passes('Checks.Status == critical'), false);
  assert.equal(passes('Checks.Status != passing'), true);
  assert.equal(passes('Checks is empty', { Checks: [] }), true);
  assert.equal(passes('constructor in Node.Meta'), false);
});

test('what does not parse or fit is refused with its cause', () => {
  const refusals: readonly (readonly [string, RegExp])[] = [
    ['', /expected/],
    ['Service.Service', /operator/],
    ['Service.Service == ', /a value/],
    ['Service.Service == "web', /a value/],
    ['(Service.Port == 80', /"\)"/],
    ['Service.Port == 80 x', /the end/],
    ['Service.Nothing == 1', /Selector "Service.Nothing" is not valid/],
    ['Service.toString == 1', /not valid/],
    ['Service.Port == many', /Failed to convert/],
    ['Service.Port contains 8', /Invalid match operator "In"/],
    ['Service.Service matches "("', /regexp/],
    [`${'('.repeat(5_000)}Service.Port == 80`, /inside each other/],
    [`${'not '.repeat(5_000)}Service.Port == 80`, /inside each other/],
  ];
  for (const [filter, why] of refusals)
    assert.throws(
      () => passes(filter),
      (error) => error instanceof SyntaxError && why.test(error.message),
      filter.slice(0, 60),
    );
});

test('regular expressions mean what they mean in JavaScript, where both know them', () => {
  const patterns = [
    'a',
    '^ab*c$',
    'a(b|cd)+e',
    '(?:ab|a)(c|bcd)$',
    'x{2,3}y?',
    '^[^a-c]+$',
    '[\\w-]+\\.\\d',
    '\\bfoo\\b',
    'a.c',
    '(a|b)*abb',
    '^$',
    'a{2}',
    '(a?){3}a{3}',
    'foo|bar|',
    '[]a]',
  ];
  const texts = [
    '',
    'a',
    'abbbc',
    'abcde',
    'acdbe',
    'xxy',
    'xxxx',
    'def',
    'web-1.5',
    'a foo b',
    'a\nc',
    'babb',
    'aaa',
    ']',
  ];
  for (const pattern of patterns)
    for (const text of texts) {
      // Only JavaScript takes [] for a set without members.
      const expected = new RegExp(pattern.replace('[]a]', '[\\]a]')).test(text);
      assert.equal(
        new RegularExpression(pattern).test(text),
        expected,
        `${pattern} on ${JSON.stringify(text)}`,
      );
    }
});

test('regular expressions of Go’s own kind', () => {
  const matches = (pattern: string, text: string) => new RegularExpression(pattern).test(text);
  assert.equal(matches('(?i)^WEB-[A-F]$', 'web-c'), true);
  assert.equal(matches('(?i:w)eb', 'WEb'), false);
  assert.equal(matches('^[[:alpha:]]+$', 'abc'), true);
  assert.equal(matches('(?P<name>a)\\z', 'ba'), true);
  assert.equal(matches('(?s)a.c', 'a\nc'), true);
  assert.equal(matches('^\\x{fc}$', 'ü'), true);
  for (const wrong of [
    '(',
    ')',
    '[a',
    '*a',
    'a{3,2}',
    '(?=a)',
    '\\',
    '[z-a]',
    '\\q',
    `(a{999}){999}`,
    '('.repeat(9_999),
  ])
    assert.throws(() => new RegularExpression(wrong), SyntaxError, wrong.slice(0, 20));
});

test('a match ends although backtracking would take 2 ** 5000 steps', () => {
  assert.equal(new RegularExpression('^(a+)+$').test(`${'a'.repeat(5_000)}!`), false);
});
