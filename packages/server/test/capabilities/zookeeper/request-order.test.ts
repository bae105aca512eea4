/** Requests of one connection take effect in the order in which they were sent. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RequestOrder } from '../../../src/capabilities/zookeeper/requests/request-order.ts';

/** Adds requests named `w…` (writes) and `r…` (others), which end when the test says so. */
class Requests {
  readonly order = new RequestOrder();
  readonly started: string[] = [];
  private readonly ends = new Map<string, () => void>();

  add(...names: readonly string[]): void {
    for (const name of names)
      this.order.add({
        isWrite: name.startsWith('w'),
        admit: (go: () => void) => go(),
        start: (done) => {
          this.started.push(name);
          this.ends.set(name, done);
        },
      });
  }

  end(name: string): void {
    this.ends.get(name)!();
  }
}

test('writes go together; a read waits for those before it and holds back those behind it', () => {
  const requests = new Requests();
  requests.add('w1', 'w2', 'r3', 'w4', 'r5');
  assert.deepEqual(requests.started, ['w1', 'w2']);
  requests.end('w1');
  assert.deepEqual(requests.started, ['w1', 'w2']);
  requests.end('w2');
  assert.deepEqual(requests.started, ['w1', 'w2', 'r3']);
  assert.equal(requests.order.outstanding, 3);
  requests.end('r3');
  assert.deepEqual(requests.started, ['w1', 'w2', 'r3', 'w4']);
  requests.end('w4');
  requests.end('r5');
  assert.equal(requests.order.outstanding, 0);
});

test('a hundred thousand requests that are answered at once need no deep stack', () => {
  const order = new RequestOrder();
  let first = (): void => {};
  let count = 0;
  order.add({
    isWrite: true,
    admit: (go: () => void) => go(),
    start: (done) => {
      first = done;
    },
  });
  for (let at = 0; at < 100_000; at++)
    order.add({
      isWrite: at % 2 === 1,
      admit: (go: () => void) => go(),
      start: (done) => {
        count++;
        done();
      },
    });
  first();
  assert.equal(count, 100_000);
});

test('nothing starts after close', () => {
  const requests = new Requests();
  requests.add('w1', 'r2');
  requests.order.close();
  requests.end('w1');
  requests.add('w3');
  assert.deepEqual(requests.started, ['w1']);
});
