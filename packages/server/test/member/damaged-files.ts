/** Damages the files of a stopped member. */
import assert from 'node:assert/strict';
import { cpSync, globSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestMember } from './test-cluster.ts';

export const pathIn = ({ config }: TestMember, name: string): string => join(config.dataDirectory, name);

/** The last segment of group 0. */
export function segmentOf(member: TestMember): string {
  return globSync(join(member.config.journalDirectory ?? pathIn(member, 'journal'), '00000*.log'))
    .sort()
    .at(-1)!;
}

export function editFile(path: string, edit: (bytes: Buffer) => void): void {
  const bytes = readFileSync(path);
  edit(bytes);
  writeFileSync(path, bytes);
}

/** Flips a bit in every copy of a text. */
export function flipText(path: string, text: string): void {
  editFile(path, (bytes) => {
    assert.ok(bytes.includes(text));
    for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text)) bytes[at]! ^= 1;
  });
}

/** @returns a function that puts the copy back */
export function keepCopy(member: TestMember, name: string): () => void {
  const path = pathIn(member, name);
  const copy = `${member.config.dataDirectory}.copy-${name}`;
  rmSync(copy, { recursive: true, force: true });
  cpSync(path, copy, { recursive: true });
  return () => {
    rmSync(path, { recursive: true });
    cpSync(copy, path, { recursive: true });
  };
}
