/** Parsing of flags and `ETCDCTL_` variables. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  booleanFlag,
  durationFlag,
  FlagProblem,
  flagValues,
  numberFlag,
  readFlags,
  textFlag,
  wordsBesideFlags,
} from '../../../src/terminal/commands/flags.ts';
import { readEnvironment } from '../../../src/terminal/commands/global-flags.ts';

const FLAGS = {
  prefix: booleanFlag(''),
  listen: booleanFlag('', { short: 'l' }),
  'write-out': textFlag('', { default: 'simple', short: 'w' }),
  rev: numberFlag(''),
  'dial-timeout': durationFlag('', { default: 2000 }),
};

function read(line: string) {
  const { given, words, afterDashes } = readFlags(line === '' ? [] : line.split(' '), FLAGS);
  return { given: Object.fromEntries(given), words, afterDashes };
}

test('accepts flags anywhere before --, with or without =, by name or letter', () => {
  const cases: readonly (readonly [line: string, expected: ReturnType<typeof read>])[] = [
    ['', { given: {}, words: [], afterDashes: undefined }],
    ['a --prefix b', { given: { prefix: true }, words: ['a', 'b'], afterDashes: undefined }],
    ['--prefix=false a', { given: { prefix: false }, words: ['a'], afterDashes: undefined }],
    ['-w json a', { given: { 'write-out': 'json' }, words: ['a'], afterDashes: undefined }],
    ['-w=json -l', { given: { 'write-out': 'json', listen: true }, words: [], afterDashes: undefined }],
    ['-lwjson', { given: { 'write-out': 'json', listen: true }, words: [], afterDashes: undefined }],
    ['--rev=-1', { given: { rev: -1 }, words: [], afterDashes: undefined }],
    ['--rev 0x10', { given: { rev: 16 }, words: [], afterDashes: undefined }],
    ['--dial-timeout 1m30s', { given: { 'dial-timeout': 90_000 }, words: [], afterDashes: undefined }],
    ['a -- --prefix -5', { given: {}, words: ['a'], afterDashes: ['--prefix', '-5'] }],
    ['a -', { given: {}, words: ['a', '-'], afterDashes: undefined }],
    ['a --', { given: {}, words: ['a'], afterDashes: [] }],
  ];
  for (const [line, expected] of cases) assert.deepEqual(read(line), expected, line);
});

test('errors name the flag', () => {
  const cases: readonly (readonly [line: string, words: RegExp])[] = [
    ['--prefx', /^unknown flag: --prefx$/],
    ['--toString', /^unknown flag: --toString$/],
    ['a -5', /unknown shorthand flag: '5' in -5. Write -- before a word that begins with -/],
    ['--rev', /^--rev needs a value$/],
    ['--rev x', /^--rev takes a whole number, not "x"$/],
    ['--rev 9007199254740993', /^--rev takes a whole number/],
    ['--prefix=maybe', /^--prefix is true or false, not "maybe"$/],
    [
      '--dial-timeout 5',
      /^--dial-timeout takes a duration such as 500ms, 5s, 1h30m or 7d \(give months and years in days\), not "5"$/,
    ],
  ];
  for (const [line, words] of cases)
    assert.throws(
      () => read(line),
      (error) => error instanceof FlagProblem && words.test(error.message),
      line,
    );
});

test('missing flags have their defaults', () => {
  assert.deepEqual(flagValues(FLAGS, new Map([['rev', 7]])), {
    prefix: false,
    listen: false,
    'write-out': 'simple',
    rev: 7,
    'dial-timeout': 2000,
  });
});

test('finds the command after flags and their values', () => {
  assert.deepEqual(wordsBesideFlags(['--write-out', 'json', 'lease', '--unknown', 'list'], FLAGS), [2, 4]);
  assert.deepEqual(wordsBesideFlags(['-w', 'json', 'get', '--', 'x'], FLAGS), [2]);
});

test('reads flags from the environment, warns of unknown variables, and refuses conflicts with the command line', () => {
  const environment = {
    ETCDCTL_WRITE_OUT: 'json',
    ETCDCTL_API: '3',
    ETCDCTL_FOO: 'x',
    ETCD_NAME: 'm1',
    PATH: '/',
  };
  assert.deepEqual(readEnvironment(environment, FLAGS, new Set()), {
    given: new Map([['write-out', 'json']]),
    warnings: ['unrecognized environment variable ETCDCTL_FOO'],
    conflict: undefined,
  });
  assert.equal(readEnvironment(environment, FLAGS, new Set(['write-out'])).conflict, 'ETCDCTL_WRITE_OUT');
  assert.throws(() => readEnvironment({ ETCDCTL_REV: 'x' }, FLAGS, new Set()), FlagProblem);
});
