/** Reads a configuration only from the values that a test gives. */

import assert from 'node:assert/strict';
import type { ConfigProblem } from '../../src/base/flags/config-problem.ts';
import { CAPABILITIES } from '../../src/capabilities/list.ts';
import type { MemberConfig } from '../../src/host/member-config.ts';
import { type ConfigResult, readConfig } from '../../src/member/config/read-config.ts';

export interface Given {
  readonly environment?: Readonly<Record<string, string>>;
  /** Path → content. */
  readonly files?: Readonly<Record<string, string | Uint8Array>>;
  /** The data directory already contains a member's data. */
  readonly hasData?: boolean;
  readonly defaultHost?: string;
}

export function read(line: string | readonly string[], given: Given = {}): ConfigResult {
  return readConfig({
    capabilities: CAPABILITIES,
    arguments: typeof line === 'string' ? line.split(' ').filter((word) => word !== '') : line,
    environment: given.environment ?? {},
    readFile: (path) => {
      const text = given.files?.[path];
      if (text === undefined) throw new Error('no such file');
      return text;
    },
    workingDirectory: '/home/me',
    hasData: () => given.hasData === true,
    defaultHost: () => given.defaultHost,
  });
}

export function accepted(line: string | readonly string[], given: Given = {}): MemberConfig {
  const result = read(line, given);
  assert.ok(result.ok, result.ok ? '' : result.problem.message);
  return result.config;
}

export function refused(line: string | readonly string[], given: Given = {}): ConfigProblem {
  const result = read(line, given);
  assert.ok(!result.ok, 'it was accepted');
  return result.problem;
}

export function warnings(line: string | readonly string[], given: Given = {}): readonly string[] {
  const result = read(line, given);
  assert.ok(result.ok, result.ok ? '' : result.problem.message);
  return result.warnings;
}
