/** Reads the tables of docs/internals/spec/authority.md, and checks each cell with a request. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { before, describe, test } from 'node:test';
import { auditedCount, auditFault } from './audit-lines.ts';
import { BAD_CERTIFICATES, type GuardedMember, SECRET } from './guarded-member.ts';
import type { Reply, Sender } from './secure-requests.ts';

const PAGE = readFileSync(new URL('../../../../docs/internals/spec/authority.md', import.meta.url), 'utf8');
const CLOSED = /^(ECONNRESET|EPIPE|ERR_SSL_|ERR_HTTP2_STREAM_CANCEL)/;

/** How the tests speak one protocol. */
export interface Surface {
  /** The calls that the server has, as the server names them. */
  served(): Iterable<string> | Promise<Iterable<string>>;
  /** The ways to send a call, if there are several. */
  forms?(call: string): readonly string[];
  send(call: string, sender: Sender, form: string): Promise<Reply>;
  /** Creates what a call needs. Runs before its first request, and again after each change. */
  prepare?(call: string): Promise<unknown>;
  /** `send` itself changes something, to give the caller its rights. */
  readonly writesToSend?: true;
  /** Everything that the calls could change. */
  state?(): unknown;
}

export function checkTable(
  title: string,
  member: GuardedMember,
  open: (member: GuardedMember) => Surface | Promise<Surface>,
): void {
  const rows = rowsOf(title);
  describe(title, () => {
    let surface: Surface;
    before(async () => {
      surface = await open(member);
    });
    test('has exactly the calls of the server', async () => {
      const listed = [...rows.keys()].map(withoutRemark);
      assert.deepEqual([...new Set(listed)].sort(), [...new Set(await surface.served())].sort());
    });
    const [firstCall, firstCells] = [...rows][0]!;
    if (firstCells.some(([column]) => column === 'bad TLS'))
      test('a revoked certificate gets no answer', async () => {
        await surface.prepare?.(firstCall);
        for (const form of surface.forms?.(firstCall) ?? ['']) {
          const { status } = await surface
            .send(firstCall, member.sender('root', 'revoked'), form)
            .catch(asClosed);
          assert.equal(status, 'closed', form);
        }
      });
    for (const [call, cells] of rows)
      test(call, async () => assert.deepEqual(await wrongCells(member, surface, call, cells), []));
  });
}

/** `Alarm (raise)` is a second request for the call `Alarm`. */
export function withoutRemark(call: string): string {
  return call.replace(/ \(.*/, '');
}

/** For calls that a source file tells apart by comparisons instead of a table. */
export function namesInSource(path: string, pattern: RegExp): string[] {
  const source = readFileSync(new URL(`../../src/${path}`, import.meta.url), 'utf8');
  return [...source.matchAll(pattern)].map(([, name]) => name!);
}

export function reveals({ text }: Reply): boolean {
  const decoded = (text.match(/[\w+/]{12,}/g) ?? []).map((word) => Buffer.from(word, 'base64'));
  return [text, ...decoded].some((one) => one.includes(SECRET));
}

type Cells = readonly (readonly [column: string, expected: string])[];

function rowsOf(title: string): Map<string, Cells> {
  const section = PAGE.split('\n## ').find((text) => text.startsWith(`${title}\n`))!;
  const [head, ...rows] = section.match(/^\| .*/gm)!.map((line) =>
    line
      .split('|')
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );
  return new Map(
    rows.flatMap((row) => {
      const cells = head!
        .map((column, at) => [column, row[at]!] as const)
        .slice(1)
        .filter(([, cell]) => cell !== '');
      return row[0]!.split(', ').map((call) => [call, cells]);
    }),
  );
}

async function wrongCells(
  member: GuardedMember,
  surface: Surface,
  call: string,
  cells: Cells,
): Promise<string[]> {
  const stateNow = async () => JSON.stringify([await surface.state?.()]);
  const wrong: string[] = [];
  const rowHas = (mark: string): boolean => cells.some(([, cell]) => cell.endsWith(` ${mark}`));
  let prepared: string | undefined;
  const observe = async (name: string, certificate: string, form: string) => {
    if (prepared === undefined) await surface.prepare?.(call);
    prepared ??= await stateNow();
    const from = await auditedCount(member);
    const reply = await surface.send(call, member.sender(name, certificate), form).catch(asClosed);
    if ((await stateNow()) !== prepared) prepared = undefined;
    return {
      ...reply,
      from,
      cell: `${reply.status}${reveals(reply) ? ' R' : ''}${prepared === undefined ? ' W' : ''}`,
    };
  };
  const requests = cells.flatMap(([column, expected]) =>
    column === 'bad TLS'
      ? BAD_CERTIFICATES.map((certificate) => ({ name: 'root', certificate, expected }))
      : [{ name: column, certificate: 'valid', expected }],
  );
  for (const [at, form] of (surface.forms?.(call) ?? ['']).entries())
    for (const { name, certificate, expected } of requests) {
      const { cell, text, from } = await observe(name, certificate, form);
      const hasWritten = rowHas('W') ? cell.endsWith('W') : undefined;
      // Some requests end before they name a call.
      const isAudited =
        (rowHas('W') || (rowHas('R') && !surface.writesToSend)) && !/^(closed|expired|404)$/.test(cell);
      const fault = isAudited && (await auditFault(member, { call, column: name, hasWritten, from }));
      if (fault) wrong.push(`${call} ${form} × ${name}: ${fault}`);
      if (cell !== (expected.split(' / ')[at] ?? expected))
        wrong.push(
          `${call} ${form} × ${name}, ${certificate} certificate: expected ${expected}, got ${cell}: ${text.slice(0, 200)}`,
        );
    }
  return wrong;
}

function asClosed(error: NodeJS.ErrnoException): Reply {
  if (!CLOSED.test(error.code ?? '')) throw error;
  return { status: 'closed', text: error.message };
}
