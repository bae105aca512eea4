/** Reads commands from the operator's manual, so that a page that is wrong fails the drill. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../harness/paths.ts';

export class Section {
  private readonly title: string;
  private readonly text: string;

  /** The text from this heading of docs/operate/PAGE.md to the next heading. */
  constructor(page: string, heading: string) {
    this.title = `"${heading}" in docs/operate/${page}.md`;
    const whole = readFileSync(join(ROOT, 'docs/operate', `${page}.md`), 'utf8');
    const text = whole.split(/^##+ |(?<!.)# /ms).find((part) => part.startsWith(`${heading}\n`));
    if (text === undefined) throw new Error(`there is no heading ${this.title}`);
    this.text = text;
  }

  /** The lines of the first sh block that contains these words. Continued lines are joined, and only whole-line comments stay. */
  block(words: string): string[] {
    const blocks = [...this.text.matchAll(/^ *```sh\n(.*?)\n *```/gms)].map(([, block]) => block!);
    const block = blocks.find((one) => one.includes(words));
    if (block === undefined) throw new Error(`no sh block under ${this.title} contains ${words}`);
    return block
      .replace(/\s*\\\n\s*/g, ' ')
      .split('\n')
      .map((line) => line.trim().replace(/\s+# .*/, ''))
      .filter((line) => line !== '');
  }

  /** Returns the words, which the section must have in backticks. */
  quotes(words: string): string {
    if (!this.text.includes(`\`${words}`)) throw new Error(`${this.title} does not mention ${words}`);
    return words;
  }
}
