/** A machine of a set that has no member yet. It tries to get one, and says what it waits for. */

import { existsSync } from 'node:fs';
import { aborted } from 'node:util';
import { type EntryWait, type Greeting, SetEntry } from '@synod/coordination/control/managed/set-entry.ts';
import { ignoreTimeout } from '@synod/coordination/waiting/waits.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import { StartFailure } from '@synod/runtime/start/start-failure.ts';
import { crashOnBug } from '@synod/runtime/time/runtime.ts';
import { withTimeout } from '@synod/runtime/time/waiting.ts';
import { ConfigFailure } from '../../base/flags/config-problem.ts';
import { SET_LOOK_MS } from '../../member/managed/limits.ts';
import { MemberHome } from '../../member/managed/member-home.ts';
import type { MemberSet } from '../../member/managed/set/member-set.ts';
import { markingRestore, removedDirectory } from '../../member/managed/set/set-directory.ts';
import {
  greet,
  type HeardGreeting,
  type OwnGreeting,
  type SetPortAnswers,
  tokenOfKey,
} from '../../member/managed/set/set-port.ts';
import { CA_NAME } from '../../member/managed/set/set-secrets.ts';
import { newPassphrase } from '../../services/access-keys/secret-seal.ts';
import { BackupProblem } from '../../services/backup/backup-problem.ts';
import { foundCluster, joinCluster } from './first-start.ts';
import type { ManagedLine } from './managed-line.ts';
import { placeOf } from './member-place.ts';

const STATE_WORDS: Readonly<Record<Greeting['state'], string>> = {
  new: 'is empty',
  serving: 'serves',
  removed: 'has only the data of a removed member',
  used: 'has data, and does not serve',
  silent: 'does not answer',
  foreign: 'has another cluster.key',
};

export class EmptyMachine implements SetPortAnswers {
  private readonly line: ManagedLine;
  private readonly set: MemberSet;
  private readonly log: Log;
  private readonly entry: SetEntry<HeardGreeting>;
  /** Of the current attempt. */
  private passphrases: readonly string[] = [];
  private waitsFor = 'this member starts';

  constructor(line: ManagedLine, set: MemberSet, log: Log) {
    this.line = line;
    this.set = set;
    this.log = log;
    const placeAt = (number: number) => ({ ...placeOf(line), address: set.addressOf(number) });
    const restores = 'restore' in line.options;
    this.entry = new SetEntry<HeardGreeting>({
      number: set.number,
      wasRemoved: existsSync(removedDirectory(line.directory)),
      restores,
      size: () => set.size(),
      hasHadCluster: async () => CA_NAME in ((await set.statefulSet?.secret('admin')) ?? {}),
      greet: async (number) => ({ ...(await greet(placeAt(number), this.passphrases[0]!)), number }),
      found: async () => {
        this.tell(`${restores ? 'restores' : 'founds'} the cluster, because all machines are empty`);
        const found = () => foundCluster(line, this.passphrases);
        await (restores ? markingRestore(line.directory, found) : found());
      },
      join: async (through) => {
        const places = through.map(({ number }) => placeAt(number));
        await joinCluster({ ...line, token: tokenOfKey(this.passphrases[0]!, through[0]!.cluster!, places) });
      },
    });
  }

  /** Rejects with ConfigFailure, BackupProblem or StartFailure. */
  async enter(stopping: AbortSignal): Promise<MemberHome> {
    const stopped = aborted(stopping, this).then(() => {
      throw new StartFailure('it had no member yet');
    });
    for (;;) {
      const wait = await Promise.race([this.attempt(), stopped]);
      if (wait === undefined) return MemberHome.open(this.line.directory)!;
      this.tell(wait);
      await withTimeout(stopped, SET_LOOK_MS, 'the pause').catch(ignoreTimeout);
    }
  }

  passphrase(): string | undefined {
    return this.passphrases[0];
  }

  greeting(): OwnGreeting {
    return { state: this.entry.state };
  }

  async unreadiness(): Promise<string> {
    return this.waitsFor;
  }

  private tell(text: string): void {
    if (text !== this.waitsFor) this.log.info(text);
    this.waitsFor = text;
  }

  /** Resolves to what the machine waits for, or to undefined when it has a member. */
  private async attempt(): Promise<string | undefined> {
    const { set } = this;
    try {
      this.passphrases = await set.passphrases();
      if (this.passphrases.length === 0) {
        if (set.number === 0) await set.keepPassphrases([newPassphrase()]);
        return `waits for ${set.nameOf(0)} to create cluster.key`;
      }
      const wait = await this.entry.step();
      return wait && this.wordsOf(wait);
    } catch (error) {
      crashOnBug(error);
      if ([ConfigFailure, BackupProblem, StartFailure].some((kind) => error instanceof kind)) throw error;
      return `cannot enter the cluster yet, and tries again: ${(error as Error).message}`;
    }
  }

  private wordsOf(wait: EntryWait): string {
    const { set } = this;
    if (wait.kind === 'surplus')
      return `waits, because the set has only ${wait.size} members. Stop this machine, or raise the size`;
    if (wait.kind === 'founder') return `waits for ${set.nameOf(0)} to found the cluster`;
    if (wait.kind === 'dataLost')
      return `founds no cluster, because the Secret ${set.statefulSet?.name}-admin shows that there was one. All volumes are empty. Bring them back, or set restore.target to a backup. To begin without data, uninstall the chart and install it again`;
    const states = wait.greetings.map(({ number, state }) => `${set.nameOf(number)} ${STATE_WORDS[state]}`);
    return `waits for a member that serves, and founds no cluster until all machines are known to be empty: ${states.join('; ')}. If this lasts, see "When a machine waits" in docs/operate/member-sets.md`;
  }
}
