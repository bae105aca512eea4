/** Targets for what the proxy reads of a PostgreSQL client's messages. */
import { SessionTracker } from '../../../server/src/capabilities/postgres/moving/session-tracker.ts';
import {
  executeMessages,
  message,
  OPENING,
  parseMessage,
  READY,
  REQUEST,
  readStartup,
  SqlFailure,
  SYNC,
  startupMessage,
} from '../../../server/src/capabilities/postgres/wire/messages.ts';
import { type FuzzTargets, roundTrip, sameInPieces, unlessRefused } from '../fuzz-target.ts';

const LENGTH_BYTES = 4;
const checkStartup = roundTrip(readStartup, (request) => startupMessage(request).subarray(LENGTH_BYTES));

export const POSTGRES_TARGETS: FuzzTargets = {
  'postgres-startup': {
    samples: [
      startupMessage({ version: OPENING.version3, parameters: { user: 'app', options: '-c a=b' } }).toString(
        'latin1',
        LENGTH_BYTES,
      ),
    ],
    refusal: SqlFailure,
    // MessageStream refuses a message that has no room for the version.
    check: (input) => input.length >= 4 && checkStartup(input),
  },
  'postgres-messages': {
    samples: [
      message(REQUEST.password, 'SCRAM-SHA-256', 'n,,n=,r=abc'),
      message(REQUEST.query, 'set synchronous_commit = off'),
      Buffer.concat([parseMessage('', 'select $1', [25]), executeMessages('', ['a']), SYNC]),
    ],
    check: (input) => sameInPieces(input, track).isWhole,
  },
  // Every text is accepted. The proxy searches it with regular expressions, which must take linear time.
  'postgres-statements': {
    samples: ["set local synchronous_commit to 'off'", 'set session "a".b = 1', "set_config('a', 1, true)"],
    check: (input) => track([message(REQUEST.query, input)]),
  },
};

function track(pieces: readonly Buffer[]) {
  const tracker = new SessionTracker();
  tracker.answers.scan(READY);
  for (const piece of pieces) tracker.requests.scan(piece);
  const { isIdle, hasWeakenedCommit, requests } = tracker;
  const belongings = unlessRefused(Error, () => tracker.belongings());
  return { isWhole: requests.isBetweenMessages, isIdle, hasWeakenedCommit, belongings };
}
