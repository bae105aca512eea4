/** The output of `synod dev`: addresses, events, and the members' log lines with their names. */

import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { styleText } from 'node:util';
import { counted } from '@synod/dashboard/text/quantities.ts';
import { type LineOutput, openLineOutput } from '../../base/log/line-output.ts';
import { shellWord } from '../../terminal/process/help-layout.ts';
import { type DevMemberSpec, votersIn } from './dev-options.ts';
import type { LogLine } from './log-line.ts';

type Style = Parameters<typeof styleText>[0];

/** Colours of the members' names, in turn. */
const NAME_STYLES: readonly Style[] = ['cyan', 'magenta', 'yellow', 'green', 'blue'];
const LEVEL_STYLES: Readonly<Record<LogLine['level'], Style>> = {
  debug: 'dim',
  info: 'dim',
  warn: 'yellow',
  error: 'red',
  text: 'dim',
};

/** Writes to stdout, with colours if it is a terminal. */
export class DevOutput {
  private readonly specs: readonly DevMemberSpec[];
  private readonly stdout: LineOutput;

  /** `onGone` is called when the reader of stdout goes away. */
  constructor(specs: readonly DevMemberSpec[], onGone: () => void) {
    this.specs = specs;
    this.stdout = openLineOutput(1, {
      noticeOf: (dropped) => `(${dropped} lines are missing here: the reader was too slow)\n`,
      onGone,
    });
  }

  /** Such as "3 members and 1 observer". */
  get size(): string {
    const members = votersIn(this.specs).length;
    const observers = this.specs.length - members;
    return counted(members, 'member') + (observers > 0 ? ` and ${counted(observers, 'observer')}` : '');
  }

  say(text: string): void {
    this.stdout.write(`${text}\n`);
  }

  of(name: string, text: string): void {
    const at = this.specs.findIndex((spec) => spec.name === name);
    this.say(`${paint(NAME_STYLES[at % NAME_STYLES.length]!, name)} ${text}`);
  }

  line(name: string, { level, message, facts }: LogLine): void {
    const rest = Object.entries(facts).map(([key, value]) => ` ${key}=${factText(value)}`);
    const label = level === 'text' ? '' : `${paint(LEVEL_STYLES[level], level)} `;
    this.of(name, `${label}${message}${paint('dim', rest.join(''))}`);
  }

  /** A command for each port of the chosen capabilities. */
  private otherCommands(dataDirectory: string): string[] {
    const [first, ...others] = votersIn(this.specs);
    return (first?.otherUrls ?? []).map(({ port, url }) => {
      const same = others.flatMap(({ otherUrls }) => otherUrls.filter((other) => other.port === port));
      const endpoints = [withoutScheme(url), ...same.map((other) => withoutScheme(other.url))] as const;
      return `  ${port.tryIt(endpoints, dataDirectory)}`;
    });
  }

  private dashboardLines(): string[] {
    const [first, ...others] = votersIn(this.specs).flatMap(({ dashboardUrl }) => dashboardUrl ?? []);
    if (first === undefined) return [];
    const also = others.length === 0 ? '' : paint('dim', `   (also ${others.map(withoutScheme).join(', ')})`);
    return [`Dashboard: ${paint('bold', first)}${also}`, ''];
  }

  banner(dataDirectory: string): void {
    const endpoints = votersIn(this.specs).map(({ clientUrl }) => withoutScheme(clientUrl));
    const rows = this.specs.map(({ name, clientUrl, peerUrl, dataDirectory: own, otherUrls }) => {
      const others = otherUrls.map(({ port, url }) => `   ${port.name} ${withoutScheme(url)}`).join('');
      return `  ${paint('bold', name)}  clients ${clientUrl}   peers ${peerUrl}${others}   data ${own}`;
    });
    this.say(
      [
        '',
        paint('green', `The cluster is ready: ${this.size}.`),
        '',
        ...rows,
        '',
        ...this.dashboardLines(),
        'Try it from another terminal:',
        ...pathLines(),
        `  export ETCDCTL_ENDPOINTS=${endpoints.join(',')}`,
        '  synod put greeting hello',
        '  synod get greeting',
        '  synod health',
        ...(endpoints.length < this.specs.length ? ['  synod observer list'] : []),
        ...this.otherCommands(dataDirectory),
        '',
        `Ctrl-C stops the cluster. Its data stays in ${dataDirectory}.`,
        '',
      ].join('\n'),
    );
  }
}

/** `npm start` and `npx` put `synod` on this process's PATH. Another terminal lacks that directory. */
function pathLines(): string[] {
  const directory = (process.env['PATH'] ?? '')
    .split(delimiter)
    .find((entry) => entry.endsWith('node_modules/.bin') && existsSync(join(entry, 'synod')));
  return directory === undefined ? [] : [`  export PATH=${shellWord(directory)}:"$PATH"`];
}

function withoutScheme(url: string): string {
  return url.replace(/^\w+:\/\//, '');
}

function factText(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value);
}

function paint(style: Style, text: string): string {
  return process.stdout.isTTY ? styleText(style, text) : text;
}
