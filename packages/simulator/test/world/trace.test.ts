/** Traces: what a listener reads, what a filter keeps, and what the hash depends on. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SHIPPED_MODULES } from '@synod/coordination';
import { paxosUnderTest } from '../../src/checkers/paxos/paxos-under-test.ts';
import { raftUnderTest } from '../../src/checkers/raft/raft-under-test.ts';
import { frameDescriber } from '../../src/run/describe-frame.ts';
import { runWorld } from '../../src/run/run-world.ts';
import { filteredTrace, Trace, type TraceFilter, type TraceListener } from '../../src/world/trace.ts';

const settle = () => new Promise<void>((resolve) => process.nextTick(resolve));

for (const protocol of [raftUnderTest, paxosUnderTest])
  test(`${protocol.name}: a trace decodes the messages of all groups and observers, and changes nothing`, async () => {
    const run = (listener?: TraceListener) =>
      runWorld({ name: 'operations', settle }, 3, { protocol, faults: [], listener });
    const lines: string[] = [];
    const { traceHash } = await run((_, text, { group }) => lines.push(`${group}: ${text}`));
    const text = lines.join('\n');
    assert.match(text, /^0: m\d → m\d (append|accept): .*entries \[\d+@[\d.]+ members\.publish of m\d#1/m);
    assert.match(text, /^files: m\d → m\d in files forward: \[versions\.raise of m\d#\d+\]/m);
    assert.match(text, /^0: m\d+ → m\d+ offer: word \(path \[m\d\]/m);
    assert.match(text, /^0: m\d → m\d answers stateVersion: call \d+$/m);
    assert.doesNotMatch(text, /unreadable/);
    assert.equal((await run()).traceHash, traceHash);
  });

test('bytes that no codec reads do not end a trace', () => {
  const describe = frameDescriber(raftUnderTest, SHIPPED_MODULES);
  for (const lane of ['consensus', 'forward', 'snapshot', 'call', 'feed'] as const)
    assert.match(describe(lane, Uint8Array.of(99, 0), false), /^2 unreadable bytes \(.*version 99\)$/);
});

test('a filter keeps the events of its members, groups and time, and those that concern everybody', () => {
  const kept = (filter: TraceFilter): string => {
    const texts: string[] = [];
    const listener = filteredTrace(filter, (_, text) => texts.push(text));
    listener(1, 'fault', {});
    listener(2, 'crash', { members: [2] });
    listener(3, 'vote', { members: [0, 1], group: '0' });
    listener(4, 'entry', { members: [1, 2], group: 'files' });
    return texts.join(' ');
  };
  assert.equal(kept({}), 'fault crash vote entry');
  assert.equal(kept({ members: [1] }), 'fault vote entry');
  assert.equal(kept({ groups: ['files'] }), 'fault crash entry');
  assert.equal(kept({ fromMs: 2, untilMs: 3 }), 'crash vote');
  assert.equal(kept({ members: [0], groups: ['files'] }), 'fault');
});

test('the hash depends on the time and the members of an event, and not on its wording', () => {
  const hash = (text: string, atMs: number, place: number): string => {
    const trace = new Trace(() => atMs, undefined);
    trace.note(text, { members: [place] });
    return trace.digest();
  };
  assert.equal(hash('starts', 1, 0), hash('boots', 1, 0));
  assert.notEqual(hash('starts', 1, 0), hash('starts', 2, 0));
  assert.notEqual(hash('starts', 1, 0), hash('starts', 1, 1));
});
