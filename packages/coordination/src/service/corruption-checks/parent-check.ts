/** An observer's periodic check. It compares its keys with its parent's, which costs the leader nothing. */
import type { MemberId } from '@synod/consensus';
import { revision } from '../../state/values.ts';
import type { CorruptionEvent } from './corruption-event.ts';
import type { KeyspaceHashCalls } from './keyspace-hash-calls.ts';

export interface ParentCheckParts {
  readonly hashes: Pick<KeyspaceHashCalls, 'own' | 'ask'>;
  /** From a member down to the parent. Empty at a member, and at an observer that is cut off. */
  readonly path: () => readonly MemberId[];
  readonly observe: (event: CorruptionEvent) => void;
}

export class ParentCheck {
  private readonly parts: ParentCheckParts;
  /** In a row. */
  private differences = 0;

  constructor(parts: ParentCheckParts) {
    this.parts = parts;
  }

  run(done: () => void): void {
    const { hashes, observe } = this.parts;
    const path = this.parts.path();
    const parent = path.at(-1)!;
    const end = (event: CorruptionEvent): void => {
      done();
      observe(event);
    };
    const failed = (why: string): void => end({ kind: 'checkFailed', check: 'periodic', why });
    hashes.own(revision(0), (own) => {
      if (own.kind === 'none') return failed(own.why);
      const at = own.hashRevision;
      hashes.ask(parent, { revision: at, mayBeKept: false }, (theirs) => {
        if (theirs.kind === 'none') failed(theirs.why);
        else if (theirs.compactedTo !== own.compactedTo) failed('otherCompaction');
        else if (theirs.sum === own.sum) {
          this.differences = 0;
          end({ kind: 'hashesEqual', check: 'periodic', revision: at, compared: 2, members: 2 });
        } else {
          // The parent may be the damaged one. Each level waits one period longer, so the parent is found first.
          const isBlamed = ++this.differences > path.length;
          end({ kind: 'differsFromParent', parent, revision: at, isBlamed });
        }
      });
    });
  }
}
