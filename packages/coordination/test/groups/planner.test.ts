/** The planner's decisions about copies and leaders (docs/internals/spec/placement.md). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Placement } from '../../src/groups/placements-module.ts';
import { type GroupStep, planGroups, type SeenGroup, type SeenHost } from '../../src/groups/planner.ts';

const ROLES = ['drained', 'removed', 'other'] as const;

/** A member is a letter. `@x` gives its zone, and further words follow colons. */
function hostsOf(line: string): SeenHost[] {
  return line.split(' ').map((word) => ({
    id: word[0]!,
    name: word[0]!,
    isUp: !word.includes(':down'),
    role: ROLES.find((role) => word.includes(`:${role}`)) ?? 'taker',
    zone: /@(\w)/.exec(word)?.[1],
    isWitness: word.includes(':witness'),
    isSpare: word.includes(':spare'),
    isFull: word.includes(':full'),
  }));
}

const NEW: SeenGroup = {
  name: 'g',
  copies: 3,
  isFounded: false,
  placement: undefined,
  leader: undefined,
  voters: [],
  successors: [],
  downAt: [],
};

/** A settled group, which its first host leads. */
function on(
  members: Iterable<string>,
  more: Partial<SeenGroup> = {},
  move: Partial<Placement> = {},
): SeenGroup {
  const { name = 'g' } = more;
  const hosts = [...members];
  const settled = { name, edition: 1, stage: 'settled', hosts, target: hosts, holders: hosts } as const;
  const placement = { ...settled, awaited: [], reason: '', ...move };
  return { ...NEW, isFounded: true, placement, leader: hosts[0], voters: hosts, ...more };
}

/** A group on its way from abc to abd. */
function moving(stage: Placement['stage'], awaited: string, more: Partial<SeenGroup> = {}): SeenGroup {
  const hosts = stage === 'copying' ? [...'abc'] : [...'abd'];
  return on('abc', more, { stage, hosts, target: [...'abd'], holders: [...'abcd'], awaited: [...awaited] });
}

/** A member of the target that is not awaited is in upper case. */
function plan(hosts: string, ...groups: SeenGroup[]): string {
  const step = planGroups(hostsOf(hosts), groups);
  if (step === undefined) return 'rest';
  if (step.kind === 'wait') return step.reason;
  if (step.kind === 'excuse') return `excuse ${step.member}`;
  if (step.kind === 'handOver') return `${step.name} ${step.from}>${step.to}: ${step.reason}`;
  const target = step.target.map((id) => (step.awaited.includes(id) ? id : id.toUpperCase()));
  return `${step.name} ${target.join('')}: ${step.reason}`;
}

test('a new group begins on the emptiest members of different zones, also during a move', () => {
  assert.equal(plan('a b c d e', moving('copying', 'd', { name: 'h' }), NEW), 'g ace: the group is new');
  assert.equal(plan('a@x b@x c@y d@y e@z', NEW), 'g ace: the group is new');
  assert.equal(plan('a:down b:full c d e', NEW), 'g cde: the group is new');
  assert.equal(plan('a:down b:down c d', NEW), 'g Acd: the group is new');
  assert.match(plan('a:down b:down c:down d', NEW), /^The group g waits for 2 members to begin on\. Start/);
});

test('a group that is on every member goes to its target in one step, and leaves those that are down', () => {
  const everywhere = on('abcde', { placement: undefined, leader: 'e' });
  assert.equal(plan('a:down b c d e', everywhere), 'g bce: it has 5 copies and needs 3');
  assert.equal(
    plan('a:down b:down c d', { ...everywhere, leader: 'c' }),
    'g Acd: it has 4 copies and needs 3',
  );
  assert.equal(plan('a b c d e:drained', everywhere), 'g abc: e is drained');
});

test('the most urgent reason comes first', () => {
  const hosts = 'a@x b@y c@z d@x e:drained f:removed';
  const groups = [
    on('abf', { name: 'removed' }),
    on('ab', { name: 'few' }),
    on('abe', { name: 'drained' }),
    on('abcd', { name: 'many' }),
    on('abd', { name: 'zones' }),
  ];
  assert.deepEqual(
    groups.map((_, at) => plan(hosts, ...groups.slice(at).reverse())),
    [
      'removed abc: f was removed',
      'few abc: it has 2 of 3 copies',
      'drained abc: e is drained',
      'many abc: it has 4 copies and needs 3',
      'zones abc: a and d are both in the zone x',
    ],
  );
});

test('a member that is down keeps its copies, and none of its groups moves for balance', () => {
  assert.equal(plan('a b c:down d', on('abc'), on('abc', { name: 'h' })), 'rest');
  assert.equal(plan('a b c d', on('abc', { downAt: ['c'] }), on('abc', { downAt: ['b'] })), 'rest');
  assert.equal(plan('a b:drained c:down d', on('abc')), 'g aCd: b is drained');
});

test('H2 a live copy is not given up for one that is down, nor without a member to take it', () => {
  assert.equal(plan('a:down b c d e:down', on('bacde')), 'g bcd: it has 5 copies and needs 3');
  for (const fourth of ['d:down', 'd:full'])
    assert.match(
      plan(`a b c:drained ${fourth}`, on('abc')),
      /waits for a member to take a copy, because c is drained/,
    );
  assert.match(plan('a b:down c:removed', on('abc')), /waits for a member to take a copy/);
});

test('a group shrinks with its cluster', () => {
  assert.equal(plan('a b c:removed', on('abc')), 'g ab: c was removed');
  assert.equal(plan('a:removed b:removed c:drained', on('ab')), 'g c: a was removed');
  assert.equal(plan('a b c:removed d:drained', on('abc')), 'g abd: c was removed');
  assert.equal(plan('a', on('abc')), 'g a: the member b is gone');
});

test('one move runs at a time, unless it has no leader', () => {
  const other = on('abe', { name: 'h' });
  const hosts = 'a b c d e:drained';
  assert.match(plan(hosts, other, moving('copying', 'd')), /^The group g waits for d to get its state/);
  assert.equal(plan(hosts, other, moving('copying', 'd', { leader: undefined })), 'h abc: e is drained');
  assert.match(plan(hosts, { ...other, leader: undefined }), /waits for a leader, because e is drained/);
});

test('a move that cannot end is replaced, or its member is excused', () => {
  for (const trouble of ['down', 'drained', 'removed'])
    assert.match(plan(`a b c d:${trouble} e`, moving('copying', 'd')), /^g abc: d (is|was) /);
  assert.equal(
    plan('a b c d', moving('copying', 'd', { downAt: ['d'] })),
    'g abc: d has taken the group down',
  );
  assert.equal(plan('a b c:drained e', moving('copying', 'd')), 'g abe: the member d is gone');
  assert.equal(plan('a b:down c d', moving('copying', 'b')), 'g acd: b is down');
  assert.equal(plan('a b c:down d', moving('vacating', 'c')), 'excuse c');
  assert.equal(plan('a b d', moving('vacating', 'c')), 'excuse c');
  assert.equal(plan('a b c d:down', moving('switching', '')), 'g abc: d is down');
  // A voter that is down does not keep the switch from ending.
  assert.match(plan('a b:down c d', moving('switching', '')), /^The group g waits for d to vote/);
  // Unless the target has no majority without it (H11).
  const hosts = [...'abde'];
  const halved = on('abcde', { copies: 5 }, { stage: 'switching', hosts, target: hosts });
  assert.equal(plan('a b:down:removed c d:down:removed e', halved), 'g ace: b was removed');
});

test('a witness gets a copy only where the zones or the count need it, and two share no group', () => {
  assert.equal(plan('a:witness b c d', NEW), 'g bcd: the group is new');
  assert.equal(plan('a:witness b c d', on('bca')), 'g bcd: a is a witness, and d can take its place');
  assert.equal(plan('a:witness b c d', on('bcd'), on('cdb'), on('dbc')), 'rest');
  assert.equal(plan('a@x b@x c@y d@y e:witness', on('abc')), 'g ace: a and b are both in the zone x');
  assert.equal(plan('a@x b@x c:witness d:witness', NEW), 'g abc: the group is new');
});

test('balance moves a copy for a difference of two, and never into a zone that has one', () => {
  const groups = [on('abc'), on('bca', { name: 'h' })];
  assert.equal(plan('a b c d', ...groups), 'g abd: c has 2 copies and d has 0');
  assert.equal(plan('a@x b@y c@z d@x', ...groups), 'h bcd: a has 2 copies and d has 0');
  assert.equal(plan('a b c d:full', ...groups), 'rest');
  assert.equal(plan('a b c d', on('abc')), 'rest');
});

test('leaders are evened out along a chain, from its end', () => {
  const led = (name: string, hosts: string, successors = ''): SeenGroup =>
    on(hosts, { name, successors: [...successors] });
  const others = [led('g', 'abc', 'b'), led('h', 'abc')];
  assert.equal(plan('a b c', ...others, led('i', 'bac', 'ac')), 'i b>c: a leads 2 groups and c leads 0');
  assert.equal(plan('a b c', ...others, led('i', 'cab', 'ab')), 'g a>b: a leads 2 groups and b leads 0');
  assert.equal(plan('a b c', ...others, led('i', 'bac', 'a')), 'rest');
  assert.equal(plan('a b c:witness', ...others, led('i', 'bac', 'ac')), 'rest');
});

/** Carries out each step at once, until the planner rests. @returns how many copies were made */
function settle(hosts: readonly SeenHost[], groups: SeenGroup[]): number {
  let made = 0;
  for (let stepsLeft = 3 * groups.length; ; stepsLeft--) {
    const step: GroupStep | undefined = planGroups(hosts, groups);
    if (step === undefined) return made;
    assert.ok(stepsLeft > 0, 'the planner comes to rest');
    assert.ok(step.kind === 'move' || step.kind === 'handOver', JSON.stringify(step));
    const at = Number(step.name);
    const { name, copies, placement, leader } = groups[at]!;
    const target = step.kind === 'move' ? step.target : placement!.target;
    made += target.filter((id) => !placement?.hosts.includes(id)).length;
    const next =
      step.kind === 'handOver' ? step.to : (target.find((id) => id === leader) ?? target[at % copies]);
    groups[at] = on(target, { name, copies, leader: next, successors: target.filter((id) => id !== next) });
  }
}

function gapOf(hosts: readonly SeenHost[], ids: readonly (string | undefined)[]): number {
  const counts = hosts.map(({ id }) => ids.filter((one) => one === id).length);
  return Math.max(...counts) - Math.min(...counts);
}

for (const [zones, copies] of [
  [0, 3],
  [4, 3],
  [3, 5],
] as const)
  test(`100 members in ${zones} zones settle 1,000 groups of ${copies}, and one that comes or goes moves little`, (context) => {
    const member = (at: number): SeenHost => ({
      ...hostsOf('m')[0]!,
      id: `m${at}`,
      zone: zones === 0 ? undefined : `z${at % zones}`,
    });
    const hosts = Array.from({ length: 100 }, (_, at) => member(at));
    const groups = Array.from({ length: 1_000 }, (_, at) => ({ ...NEW, name: `${at}`, copies }));
    const held = (): string[] => groups.flatMap(({ placement }) => placement!.hosts);
    const settleEvenly = (): number => {
      const made = settle(hosts, groups);
      // Where a zone has several copies of a group, the zones may forbid the last move.
      assert.ok(gapOf(hosts, held()) <= (copies === 3 ? 1 : 2), 'the copies are even');
      assert.ok(
        gapOf(
          hosts,
          groups.map(({ leader }) => leader),
        ) <= 1,
        'the leaders are even',
      );
      const zoneOf = new Map(hosts.map(({ id, zone }) => [id, zone ?? id]));
      for (const { placement } of groups)
        assert.equal(new Set(placement!.hosts.map((id) => zoneOf.get(id))).size, 3);
      return made;
    };
    settleEvenly();

    hosts.push(member(100));
    const forComing = settleEvenly() / Math.floor(held().length / hosts.length);
    const [leaver] = hosts.splice(41, 1);
    const left = held().filter((id) => id === leaver!.id).length;
    const forGoing = settleEvenly() / left;
    context.diagnostic(
      `times the least: ${forComing.toFixed(2)} for coming, ${forGoing.toFixed(2)} for going`,
    );
    assert.ok(forComing <= 1.5 && forGoing <= 1.5);
  });
