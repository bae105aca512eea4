/**
 * The booking example, run from the installed `synod-consensus` as three processes, through kills and the upgrade that its page shows.
 * `SYNOD_BOOKING_RUNTIME="deno run -A"` runs the members with another command than Node.
 */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { freePortsFrom } from '@synod/network/test/free-ports.ts';
import { eventually, until } from '@synod/network/test/until.ts';
import { application, bin, root, run, tarball } from '../../../../scripts/installed-package.ts';

const NAMES = ['a', 'b', 'c'];
const RUNTIME = process.env['SYNOD_BOOKING_RUNTIME']?.split(' ') ?? [process.execPath];
const HOLD_MS = 3_000;
const CLIENTS = 4;
/** The hall has 1,000 seats, so the clients book only this many around each fault. */
const GUESTS_A_FAULT = 60;

interface Booking {
  readonly id: number;
  readonly seat: number;
  readonly guest: string;
  readonly heldUntil: string;
  readonly state: string;
}

test('the booking example', async (context) => {
  const directory = application(context, tarball(context, ['run', 'pack:consensus', '--']));
  for (const release of ['first', 'second'])
    cpSync(join(root, 'examples', 'booking'), join(directory, release), { recursive: true });
  applyPageChanges(join(directory, 'second'));

  await context.test('both releases compile in strict TypeScript, and pass the simulation', () => {
    const types = { types: ['node'], typeRoots: [join(root, 'node_modules', '@types')] };
    const compilerOptions = {
      strict: true,
      module: 'nodenext',
      allowImportingTsExtensions: true,
      noEmit: true,
      ...types,
    };
    writeFileSync(join(directory, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
    run(directory, bin('tsc'));
    assert.match(run(directory, process.execPath, '--test', '*/hall.test.ts'), /pass 2\n/);
  });

  for (const protocol of ['raft', 'paxos'])
    await context.test(`${protocol}: kills and an upgrade lose and double no booking`, async (inner) => {
      const service = new Service(directory, protocol, await freePortsFrom([0, 1, 2, 3, 4, 5]));
      inner.after(() => service.end());
      await tryService(service);
    });
});

async function tryService(service: Service): Promise<void> {
  const all = [...NAMES.keys()];
  for (const at of all) service.start(at, 'first');
  const guests = new Guests(service);
  // Each member is killed in turn, so one of the kills hits the leader.
  for (const at of all) {
    await guests.bookAround(() => service.stop(at, 'SIGKILL'));
    service.start(at, 'first');
  }
  await guests.bookAround(async () => {
    await Promise.all(all.map((at) => service.stop(at, 'SIGKILL')));
    for (const at of all) service.start(at, 'first');
  });
  for (const at of all) {
    await service.bookingsAt(at);
    await guests.bookAround(async () => {
      assert.equal(await service.stop(at, 'SIGTERM'), 0);
      service.start(at, 'second');
    });
    if (at > 0) continue;
    await service.bookingsAt(at);
    const early = await fetch(service.url(at, `/cancel?id=${guests.confirmed[0]!.id}`), { method: 'POST' });
    assert.match(await early.text(), /machineVersion/);
  }

  await service.bookingsAt(2);
  const watcher = await watch(service.url(2, '/events'));
  await guests.bookAround(async () => {
    const { id } = guests.confirmed.shift()!;
    assert.equal((await service.post(`/cancel?id=${id}`, 'cancel'))?.state, 'released');
  });
  const late = (await service.post('/hold?guest=late', 'late'))!;
  await until('the hold expires', () => watcher.released.has(late.id));
  assert.equal(await service.post(`/confirm?id=${late.id}`, 'too late'), undefined);

  await until('the other holds expire', async () =>
    (await service.bookingsAt(0)).every(({ state }) => state !== 'held'),
  );
  assert.ok(guests.confirmed.length > GUESTS_A_FAULT);
  const expected = bySeat(guests.confirmed);
  for (const at of all) assert.deepEqual(bySeat(await service.bookingsAt(at)), expected);
  await until('the live view has all bookings', () =>
    isDeepStrictEqual(bySeat(watcher.bookings.values()), expected),
  );
}

const bySeat = (bookings: Iterable<Booking>): Booking[] => [...bookings].sort((a, b) => a.seat - b.seat);

class Guests {
  /** What the service has acknowledged. */
  readonly confirmed: Booking[] = [];
  private count = 0;
  private readonly service: Service;

  constructor(service: Service) {
    this.service = service;
  }

  /** The fault comes while requests are in flight. */
  async bookAround(fault: () => Promise<unknown>): Promise<void> {
    const end = this.count + GUESTS_A_FAULT;
    const client = async () => {
      while (this.count < end) {
        const guest = ++this.count;
        await Promise.all([this.book(`guest-${guest}`), guest === end - GUESTS_A_FAULT / 2 && fault()]);
      }
    };
    await Promise.all(Array.from({ length: CLIENTS }, client));
  }

  private async book(guest: string): Promise<void> {
    const hold = () => this.service.post(`/hold?guest=${guest}`, guest);
    const held = (await hold())!;
    const booking = await this.service.post(`/confirm?id=${held.id}`, `confirm ${guest}`);
    // An election may outlast a hold. A hold that was lost would fail earlier.
    if (booking === undefined)
      assert.ok(Date.now() >= Date.parse(held.heldUntil), `the hold of ${guest} is lost`);
    else this.confirmed.push(booking);
    assert.deepEqual(await hold(), held, 'a repeated request gets the first result');
    // A second hold would expire before the end of the test.
    const own = (await this.service.bookingsAt()).filter((one) => one.guest === guest);
    assert.deepEqual(
      own.filter(({ id }) => id !== held.id),
      [],
    );
  }
}

class Service {
  private readonly members: { readonly child: ChildProcess; readonly ended: Promise<unknown[]> }[] = [];
  private turn = 0;
  private hasEnded = false;
  private readonly directory: string;
  private readonly protocol: string;
  private readonly basePort: number;

  constructor(directory: string, protocol: string, basePort: number) {
    this.directory = directory;
    this.protocol = protocol;
    this.basePort = basePort;
  }

  start(at: number, release: 'first' | 'second'): void {
    if (this.hasEnded) return;
    const cwd = join(this.directory, this.protocol);
    mkdirSync(cwd, { recursive: true });
    const child = spawn(RUNTIME[0]!, [...RUNTIME.slice(1), `../${release}/server.ts`, NAMES[at]!], {
      cwd,
      env: { ...process.env, PROTOCOL: this.protocol, BASE_PORT: `${this.basePort}`, HOLD_MS: `${HOLD_MS}` },
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    this.members[at] = { child, ended: once(child, 'exit') };
  }

  /** Resolves with the exit code. */
  async stop(at: number, signal: NodeJS.Signals): Promise<unknown> {
    const { child, ended } = this.members[at]!;
    assert.ok(child.kill(signal), `${NAMES[at]} has ended by itself`);
    return (await ended)[0];
  }

  async end(): Promise<void> {
    this.hasEnded = true;
    for (const { child } of this.members) child.kill('SIGKILL');
    await Promise.all(this.members.map(({ ended }) => ended));
  }

  url(at: number, path: string): string {
    return `http://127.0.0.1:${this.basePort + at}${path}`;
  }

  /** Resolves with undefined if the service refuses. */
  async post(path: string, key: string): Promise<Booking | undefined> {
    const body = await this.request(path, { method: 'POST', headers: { 'idempotency-key': key } });
    return 'refused' in body ? undefined : (body as Booking);
  }

  /** Without `at`, any member answers. */
  async bookingsAt(at?: number): Promise<Booking[]> {
    return (await this.request('/bookings', {}, at)) as Booking[];
  }

  /** Tries the members in turn until one answers. */
  private request(path: string, options: RequestInit, at?: number): Promise<object> {
    return eventually(path, async () => {
      if (this.hasEnded) return { refused: 'the test has ended' };
      const response = await fetch(this.url(at ?? this.turn++ % NAMES.length, path), options);
      const body = (await response.json()) as object;
      assert.ok([200, 409].includes(response.status), JSON.stringify(body));
      return body;
    });
  }
}

/** Keeps the bookings as a page would, until the member ends. */
async function watch(url: string) {
  const view = { bookings: new Map<number, Booking>(), released: new Set<number>() };
  const input = Readable.from((await fetch(url)).body!);
  createInterface({ input })
    .on('error', () => undefined)
    .on('line', (line) => {
      if (line === 'event: all') view.bookings.clear();
      if (!line.startsWith('data: ')) return;
      for (const booking of [JSON.parse(line.slice('data: '.length))].flat() as Booking[]) {
        view.bookings.set(booking.id, booking);
        if (booking.state === 'released' && view.bookings.delete(booking.id)) view.released.add(booking.id);
      }
    });
  return view;
}

/** Each hunk of the page has one line of the file, and the lines to add after it. */
function applyPageChanges(directory: string): void {
  const page = readFileSync(join(root, 'docs', 'use', 'replicated-service.md'), 'utf8');
  for (const [, name, diff] of page.matchAll(/(\w+\.ts)[^\n]*:\n\n```diff\n(.*?)```/gs)) {
    let source = readFileSync(join(directory, name!), 'utf8');
    for (const hunk of diff!.split('@@\n')) {
      const lines = hunk.replaceAll(/^[ +]/gm, '');
      const anchor = lines.slice(0, lines.indexOf('\n') + 1);
      assert.ok(source.includes(anchor), `${name} lacks the line ${anchor}`);
      source = source.replace(anchor, lines);
    }
    writeFileSync(join(directory, name!), source);
  }
}
