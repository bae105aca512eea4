/** Finds commands by their words, which may be abbreviated as in etcdctl: `mem li` is `member list`. */
import type { ListedCommands } from '../terminal/commands/client-command.ts';

/** In etcdctl, no other command begins with these letters. */
const KEPT_ABBREVIATIONS = new Map(
  Object.entries({ g: 'get', p: 'put', t: 'txn', u: 'user', en: 'endpoint', au: 'auth', aut: 'auth' }),
);

export class CommandTable {
  readonly clientCommands: ListedCommands;
  /** The names of the commands that are not client commands. */
  readonly others: readonly string[];
  readonly firstWords: ReadonlySet<string>;

  constructor(clientCommands: ListedCommands, others: readonly string[]) {
    this.clientCommands = clientCommands;
    this.others = others;
    this.firstWords = new Set(
      [...Object.keys(clientCommands), ...others].map((name) => name.replace(/ .*/, '')),
    );
  }

  /** The first word of the client command that `given` abbreviates. */
  clientWord(given: string): string | undefined {
    const word = KEPT_ABBREVIATIONS.get(given) ?? wholeWord(given, this.firstWords);
    return word !== undefined && this.others.includes(word) ? undefined : word;
  }

  /** `grant`, `revoke` and so on for `lease`. Empty for a command of one word. */
  secondWords(first: string): Set<string> {
    const names = Object.keys(this.clientCommands).filter((name) => name.startsWith(`${first} `));
    return new Set(names.map((name) => name.slice(first.length + 1)));
  }
}

/** The word itself, or the only word that begins with it. */
export function wholeWord(given: string, words: ReadonlySet<string>): string | undefined {
  if (words.has(given)) return given;
  const [found, ...more] = [...words].filter((word) => given !== '' && word.startsWith(given));
  return more.length === 0 ? found : undefined;
}
