/** Reads the users in a file of Java's JAAS. Errors name lines and never quote them, because they hold passwords. */
import { refuse } from '../../../base/flags/config-problem.ts';

/** Java has no comments with `#` here, but people write them. */
const TOKEN =
  /\/\/.*|(?<=^|\s)#.*|\/\*[\s\S]*?\*\/|(["'])((?:(?!\1)[^\\\r\n]|\\.)*)\1|([\p{L}\p{N}\p{M}_$.*@-]+)|(\S)/gu;
const ESCAPES: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
};
const USER_PREFIX = 'user_';

/** The passwords of one section, by user. As in ZooKeeper, the class of a login module does not matter. @throws ConfigFailure */
export function jaasPasswords(
  text: string,
  { path, section }: Readonly<Record<'path' | 'section', string>>,
): Map<string, string> {
  const reader = new JaasReader(text, path);
  const passwords = new Map<string, string>();
  while (!reader.isAtEnd) {
    const isWanted = reader.word('the name of a section') === section;
    for (const [name, value] of optionsOfSection(reader)) {
      if (!isWanted || !name.startsWith(USER_PREFIX)) continue;
      if (/\$\{.*\}/.test(value)) reader.fail('the password itself, because Synod has no properties of Java');
      passwords.set(name.slice(USER_PREFIX.length), value);
    }
  }
  if (passwords.size === 0)
    refuse(
      `${path} has no section ${section} with user_NAME="PASSWORD". Add one, or name another with sasl.serverconfig. Synod has no Kerberos.`,
    );
  return passwords;
}

function* optionsOfSection(reader: JaasReader): Generator<readonly [name: string, value: string]> {
  reader.expect('{');
  while (!reader.skips('}')) {
    reader.word('a login module or }');
    if (!/^(required|requisite|sufficient|optional)$/i.test(reader.word('required')))
      reader.fail('required after the login module');
    while (!reader.skips(';')) {
      const name = reader.word('an option, or ; after the last one');
      reader.expect('=');
      yield [name, reader.word('a value in straight quotes')];
    }
  }
  reader.skips(';');
}

class JaasReader {
  private readonly text: string;
  private readonly path: string;
  private readonly tokens: {
    readonly word: string | undefined;
    readonly sign: string | undefined;
    readonly at: number;
  }[] = [];
  private next = 0;

  constructor(text: string, path: string) {
    this.text = text;
    this.path = path;
    for (const { 2: quoted, 3: plain, 4: sign, index: at } of text.matchAll(TOKEN)) {
      const word = quoted === undefined ? plain : withoutEscapes(quoted);
      if ((word ?? sign) !== undefined) this.tokens.push({ word, sign, at });
    }
  }

  get isAtEnd(): boolean {
    return this.next >= this.tokens.length;
  }

  word(expected: string): string {
    return this.tokens[this.next++]?.word ?? this.fail(expected);
  }

  expect(sign: string): void {
    if (this.tokens[this.next++]?.sign !== sign) this.fail(sign);
  }

  skips(sign: string): boolean {
    const isThere = this.tokens[this.next]?.sign === sign;
    if (isThere) this.next++;
    return isThere;
  }

  /** Blames the token that was read last. */
  fail(expected: string): never {
    const line = this.text.slice(0, this.tokens[this.next - 1]?.at).split(/\r\n|\r|\n/).length;
    refuse(`${this.path}, line ${line}: expected ${expected}`);
  }
}

function withoutEscapes(quoted: string): string {
  return quoted.replace(/\\(?:([0-3]?[0-7]{1,2})|(.))/g, (_, octal: string | undefined, letter: string) =>
    octal === undefined ? (ESCAPES[letter] ?? letter) : String.fromCharCode(Number.parseInt(octal, 8)),
  );
}
