/** What a member does for each statement of PostgreSQL. No server runs: the rows play its part. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { duplexPair } from 'node:stream';
import { epoch, logIndex, memberId } from '@synod/consensus';
import { encodeEntry, type WalCommand } from '@synod/coordination/postgres/log/log-state.ts';
import { SEGMENT_BYTES } from '@synod/coordination/postgres/log/positions.ts';
import { scratchDirectory } from '../../../runtime/test/scratch-directory.ts';
import { WalArchive } from '../../../server/src/capabilities/postgres/log/archive.ts';
import { SessionTracker } from '../../../server/src/capabilities/postgres/moving/session-tracker.ts';
import { AnswerGate } from '../../../server/src/capabilities/postgres/replication/gate.ts';
import { GatedStream } from '../../../server/src/capabilities/postgres/replication/gated-stream.ts';
import { message, READY } from '../../../server/src/capabilities/postgres/wire/messages.ts';
import type { CostRow } from '../row.ts';
import { countSteps, numbers } from './served-member.ts';

const START = SEGMENT_BYTES;
const BASE = { bytes: 4, timeline: 1, startLsn: START, endLsn: START + 2, takenAtMs: 0 };
const DATABASE = {
  founding: 1,
  systemId: '7',
  major: 19,
  platform: 'any',
  foundedLsn: BASE.endLsn,
  isRestored: false,
  capacities: {},
  timelines: [{ id: 1, startLsn: 0 }],
};
const COMMIT_BYTES = 200;

export const ROWS: readonly CostRow[] = [
  {
    name: 'postgres: a query through the gate',
    of: 'idle sessions, and bytes of its row',
    n: 100,
    async run(n, meter) {
      let rounds = 0;
      const confirm = (done: (isConfirmed: boolean) => void): void => {
        rounds++;
        setImmediate(done, true);
      };
      const reign = { acceptedLsn: 1, proposedLsn: 1, onAccepted: new Set<() => void>(), confirm };
      const gate = new AnswerGate(reign, async () => ({ lsn: 1, recorded: undefined }));
      gate.lookout = { look: () => 0, endsInCommit: true };
      const answer = Buffer.concat([message('D', Buffer.alloc(n)), message('C', 'SELECT 1'), READY]);
      const [session] = numbers(n + 1).map(() => {
        const [near, server] = duplexPair();
        server.on('data', () => server.write(answer));
        return new GatedStream(near, gate, { revealsWal: false });
      });
      const tracker = new SessionTracker();
      tracker.answers.scan(READY);
      const request = message('Q', 'select 1');
      const query = async (): Promise<void> => {
        rounds = 0;
        tracker.requests.scan(request);
        const answered = once(session!, 'data');
        session!.write(request);
        tracker.answers.scan((await answered)[0]);
        assert.ok(tracker.isIdle);
      };
      await countSteps(meter, query);
      meter.note('quorum rounds', rounds);
    },
  },
  {
    name: 'postgres: the WAL of a commit, from its entry to its file',
    of: 'earlier commits',
    n: 500,
    async run(n, meter) {
      const archive = new WalArchive(scratchDirectory(meter), { changed() {}, failed: assert.ifError });
      const add = (command: WalCommand, length = 0): number => {
        const payload = encodeEntry({ reign: 1, command, bytes: new Uint8Array(length).fill(1) });
        archive.apply([
          { index: logIndex(archive.appliedIndex + 1), epoch: epoch(1), kind: 'command', payload },
        ]);
        return payload.length;
      };
      add({ kind: 'takeover', member: memberId('0000000000000001') });
      add({ kind: 'seed', offset: 0 }, BASE.bytes);
      add({ kind: 'found', database: DATABASE, base: BASE, lsn: START });
      const commit = (): number => add({ kind: 'wal', lsn: archive.state.endLsn }, COMMIT_BYTES);
      for (let left = n; left > 1; left--) commit();
      meter.note('bytes that the entry adds', commit() - COMMIT_BYTES);
      assert.equal(archive.state.endLsn, START + n * COMMIT_BYTES);
      await countSteps(meter, () => {
        commit();
        return archive.files.written();
      });
    },
  },
];
