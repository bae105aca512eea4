/** Targets for Consul's filters, regular expressions, policies and JSON, and for Go's durations and numbers. */
import assert from 'node:assert/strict';
import { parseGoDuration } from '../../../server/src/base/values/durations.ts';
import { parseWholeNumber } from '../../../server/src/base/values/numbers.ts';
import { parseRules } from '../../../server/src/capabilities/consul/acl/policy-rules.ts';
import { fromJson, toJson } from '../../../server/src/capabilities/consul/calls/json.ts';
import {
  list,
  map,
  record,
  recordFilter,
} from '../../../server/src/capabilities/consul/filter/record-filter.ts';
import { RegularExpression } from '../../../server/src/capabilities/consul/filter/regular-expression.ts';
import { type FuzzTargets, unlessRefused } from '../fuzz-target.ts';

const SHAPE = record({
  Name: 'text',
  Port: 'number',
  Up: 'boolean',
  Tags: list('text'),
  Meta: map('text'),
  Checks: list(record({ Name: 'text' })),
});
const RECORD = { Name: 'web', Port: 80, Up: true, Tags: ['a'], Meta: { a: 'b' }, Checks: [{ Name: 'c' }] };
const TEXTS = ['', 'ab', 'aac', 'B-1', 'b a'];
/** JavaScript reads these differently from Go, or may backtrack for long on them. */
const NOT_COMPARABLE = /\[\^?\]|\[:|\\[^dDwWbB.]|\(\?[^:]|\d\d|.{40}/s;

export const CONSUL_TARGETS: FuzzTargets = {
  'consul-filter': {
    samples: [
      'Name == "w\\x65b" and not (Port != 80 or Up == true)',
      '`a` not in Tags',
      'Meta["a"] is not empty',
      'Meta.a contains b',
      'Checks.Name matches "^c+"',
    ],
    words: [' and Up == 1', ' or Tags is empty', 'not ', '\\U0010ffff', '\\777'],
    refusal: SyntaxError,
    check(input) {
      const holds = recordFilter(input.toString(), SHAPE);
      const opposite = unlessRefused(SyntaxError, () => recordFilter(`not (${input})`, SHAPE));
      for (const one of [RECORD, {}]) assert.notEqual(holds(one), opposite?.(one));
      return true;
    },
  },
  'regular-expression': {
    samples: ['^a+(b|c)*?$', '[^a-c\\d]{1,2}.', '\\b(?:a|)\\w?', '(?i)\\x{42}[[:alpha:]]', '(?P<n>a){2}\\z'],
    words: ['()', '{0}', '{999}', '{2,}', 'ffffff', '(?ms)'],
    refusal: SyntaxError,
    check(input) {
      const source = input.toString();
      const ours = new RegularExpression(source);
      const theirs = NOT_COMPARABLE.test(source)
        ? undefined
        : unlessRefused(SyntaxError, () => new RegExp(source, 'u'));
      for (const text of TEXTS) {
        const matches = ours.test(text);
        if (theirs !== undefined) assert.equal(matches, theirs.test(text), `RegExp differs on "${text}"`);
      }
      return true;
    },
  },
  'consul-policy': {
    samples: [
      'key_prefix "a/" { policy = "write" } # note\noperator = "read" /* note */',
      '{"service":{"web":[{"policy":"deny"}]}}',
    ],
    refusal: SyntaxError,
    check: (input) => parseRules(input.toString()),
  },
  'consul-json': {
    samples: ['{"Flags":18446744073709551615,"a":[-1.5,true,null,{"b":"[\\"\\u0041"}]}'],
    refusal: SyntaxError,
    check(input) {
      const text = toJson(fromJson(input.toString()), false);
      assert.doesNotThrow(() =>
        assert.equal(JSON.stringify(JSON.parse(text)), JSON.stringify(JSON.parse(input.toString()))),
      );
      return true;
    },
  },
  'go-values': {
    samples: ['1h30m', '+1.5s', '.5ms10µs', '10_000', '-0x2710', '0o17', '017', '0b1'],
    words: ['_', 'ns', 'h'],
    check(input) {
      const value = parseGoDuration(input.toString()) ?? parseWholeNumber(input.toString());
      assert.ok(Number.isFinite(value ?? 0), `the value is ${value}`);
      return value;
    },
  },
};
