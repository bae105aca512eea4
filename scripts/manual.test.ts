/** The documents agree with the repository: links, file names, message tables and the release number. */
import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { test } from 'node:test';
import { SHIPPED_MODULES } from '@synod/coordination';
import { EARLIER_RELEASES } from '../packages/lab/harness/earlier-release.ts';
import { navigation, slugOf } from './manual/pages.ts';
import { everything, expectNone, root, shipped, sourceFiles } from './source-files.ts';

test('the release is 0.CLUSTER_VERSION.PATCH in all packages, the changelog and the manual', () => {
  const textOf = (path: string): string => readFileSync(join(root, path), 'utf8');
  const { version } = JSON.parse(textOf('package.json'));
  assert.match(version, new RegExp(`^0\\.${SHIPPED_MODULES.version}\\.\\d+$`));
  assert.equal(/^## (\S+)/m.exec(textOf('CHANGELOG.md'))?.[1], version);
  const offences = globSync(['packages/*/package.json', 'README.md', 'docs/**/*.md', 'deploy/*/*.yaml'], {
    cwd: root,
  }).filter((path) =>
    textOf(path)
      .match(/(?<=^ {2}"version": "|synod(-[a-z]+)?[-:])\d+\.\d+\.\d+/gm)
      ?.some((named) => named !== version),
  );
  expectNone(offences, `name the release ${version}`);
});

test('the changelog names the commit of each earlier release, and tests can upgrade from each cluster version', () => {
  const [, ...headings] = readFileSync(join(root, 'CHANGELOG.md'), 'utf8').match(/^## .*/gm)!;
  expectNone(
    headings.filter((heading) => !/commit [\da-f]{7,}\)$/.test(heading)),
    'add the commit',
  );
  assert.equal(Object.keys(EARLIER_RELEASES).length, SHIPPED_MODULES.version - 1);
  for (const [version, commit] of Object.entries(EARLIER_RELEASES))
    assert.ok(
      headings.some((heading) => heading.endsWith(`version ${version}, commit ${commit})`)),
      commit,
    );
});

test("the README's figures of speed are those of the benchmarks", () => {
  const figuresOf = (path: string) =>
    [
      ...readFileSync(join(root, path), 'utf8').matchAll(
        / ([\d,]+\/s) \|(?: etcd \|)? ([\d,]+\/s) \| ([\d.]+) /g,
      ),
    ].map((row) => row.slice(1).join(' '));
  const [shown, measured] = [figuresOf('README.md'), figuresOf('docs/benchmarks.md')];
  assert.ok(shown.length > 0);
  expectNone(
    shown.filter((row) => !measured.includes(row)),
    'copy the row from docs/benchmarks.md',
  );
});

test("the site's navigation has every page", () => {
  const listed = JSON.stringify(navigation());
  const offences = globSync('docs/**/*.md', { cwd: root }).filter(
    (path) => !listed.includes(`"${slugOf(path)}"`),
  );
  expectNone(offences, 'link it in docs/README.md, or in the README of its folder');
});

/** The anchors that GitHub gives to the headings of a page. */
function anchorsOf(page: string): string[] {
  const headings =
    readFileSync(page, 'utf8')
      .replace(/^ *```.*?^ *```/gms, '')
      .match(/(?<=^#+ ).*/gm) ?? [];
  return headings.map((heading) =>
    heading
      .toLowerCase()
      .replace(/[^\p{L}\d _-]/gu, '')
      .replaceAll(' ', '-'),
  );
}

test('links in the documents, messages and alerts lead to existing files and headings', () => {
  const offences: string[] = [];
  const follow = (path: string, file: string, anchor: string | undefined): void => {
    if (!existsSync(file) || (anchor && file.endsWith('.md') && !anchorsOf(file).includes(anchor)))
      offences.push(`${path} → ${relative(root, file)}#${anchor ?? ''}`);
  };
  for (const { path, text } of sourceFiles('{.,docs/**,examples/*}/*.md'))
    for (const [, target, anchor] of text.matchAll(/\]\((?![a-z]+:|\))([^)#\s]*)(?:#([^)]*))?\)/g))
      follow(path, join(root, dirname(path), target || basename(path)), anchor);
  for (const { path, text } of [...shipped, ...sourceFiles('deploy/**/{*.*,Containerfile}')])
    for (const [, page, anchor] of text.matchAll(/\b(docs\/[\w/-]+\.md)(?:#([\w-]+))?/g))
      follow(path, join(root, page!), anchor);
  expectNone(offences, 'correct the link');
});

test('a page that has the reader run `synod` says how to get the command', () => {
  const offences = globSync('docs/**/*.md', { cwd: root }).filter((path) => {
    const text = readFileSync(join(root, path), 'utf8');
    const blocks = text.match(/^```(sh|bash)\n.*?^```/gms) ?? [];
    const runs = blocks.some((block) => /^(?!#)(.*[(|] *)?synod [a-z-]/m.test(block));
    return runs && !/command-line\.md#get-synod|^## Get `synod`/m.test(text);
  });
  expectNone(offences, 'link to command-line.md#get-synod');
});

test('files named in the documents exist', () => {
  const known = [
    ...everything.map(({ path }) => path),
    ...globSync('packages/consensus/test/**/*.txt', { cwd: root }),
  ].map((path) => `/${path}`);
  const offences: string[] = [];
  for (const path of [...globSync('*.md', { cwd: root }), ...globSync('docs/**/*.md', { cwd: root })])
    for (const [, name] of readFileSync(join(root, path), 'utf8').matchAll(/`([\w./-]+\.(?:tsx?|txt))`/g))
      if (!known.some((file) => file.endsWith(`/${name}`))) offences.push(`${path}: ${name}`);
  expectNone(offences, 'use the new name of the file, or describe it without a name');
});

/** File with a core's messages → page whose table describes them. */
const MESSAGE_PAGES: Readonly<Record<string, string>> = {
  'packages/consensus/src/raft/messages.ts': 'docs/internals/raft.md',
  'packages/consensus/src/paxos/messages.ts': 'docs/internals/paxos.md',
};

test('the message table of each protocol lists exactly its kinds of messages', () => {
  for (const [source, page] of Object.entries(MESSAGE_PAGES)) {
    const kinds = [...readFileSync(join(root, source), 'utf8').matchAll(/^ {2}readonly kind: '(\w+)';/gm)];
    const section = /^## Messages$([\s\S]*?)^## /m.exec(readFileSync(join(root, page), 'utf8'))?.[1] ?? '';
    const rows = [...section.matchAll(/^\| `(\w+)` \|/gm)];
    assert.ok(kinds.length > 0, `${source} has messages`);
    assert.deepEqual(
      rows.map((row) => row[1]!).sort(),
      kinds.map((kind) => kind[1]!).sort(),
      `${page}: one row per message of ${source}`,
    );
  }
});

test('each rule number is stated once', () => {
  const pages = new Map<string, string[]>();
  for (const { path, text } of sourceFiles('docs/internals/spec/*.md'))
    for (const [, number] of text.matchAll(/^(?:\| |(?:[-|] )?\*\*)([A-Z]{1,2}\d+)\b/gm))
      pages.set(number!, [...(pages.get(number!) ?? []), basename(path)]);
  assert.ok(pages.has('R1') && pages.has('N1') && pages.has('O10'), 'rules in tables, lists and paragraphs');
  expectNone(
    [...pages].filter(([, stated]) => stated.length > 1).map(([number, stated]) => `${number}: ${stated}`),
    'give the new rule a number of its own, or link to the page that states it',
  );
});
