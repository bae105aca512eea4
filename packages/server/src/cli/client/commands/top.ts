/** `synod top`. */
import { diagnose } from '@synod/dashboard/glance/diagnosis.ts';
import { sleep } from '@synod/runtime/time/waiting.ts';
import { clientCommand } from '../../../terminal/commands/client-command.ts';
import { badArguments } from '../../../terminal/commands/command-failure.ts';
import { booleanFlag, durationFlag } from '../../../terminal/commands/flags.ts';
import { EXIT_FAILED, EXIT_OK } from '../../../terminal/process/exit-codes.ts';
import { FullScreen } from '../../top/full-screen.ts';
import { glanceLines } from '../../top/glance-lines.ts';
import { GlanceReader } from '../../top/glance-reader.ts';
import { SLOW_NETWORK_GRACE_MS } from '../ask-health.ts';

const INTERVAL_MS = { least: 100, most: 3_600_000 };
/** Rates need two readings. The second follows after this time at the latest. */
const FIRST_INTERVAL_MS = 1_000;
const PRINTED_COLUMNS = 120;

export const top = clientCommand({
  usage: '',
  description:
    'Asks every member of the cluster, and needs no dashboard. Root also sees the heaviest users, addresses and kinds of request, and the largest prefixes. Without a terminal it prints once, and fails if `synod health` finds a failure.',
  flags: {
    interval: durationFlag('time between two readings', { default: 2_000 }),
    once: booleanFlag('print once, also on a terminal'),
  },
  examples: ['synod top', 'synod top --once --endpoints 10.0.0.1:2379', 'synod top -w json'],
  graceMs: SLOW_NETWORK_GRACE_MS,
  async run({ client, flags, globals, words, terminal, say }) {
    const format = globals['write-out'];
    if (words.length > 0) throw badArguments('top takes no arguments; name the members with --endpoints');
    if (!['simple', 'table', 'json'].includes(format))
      throw badArguments('--write-out of top is simple, table or json');
    if (flags.interval < INTERVAL_MS.least || flags.interval > INTERVAL_MS.most)
      throw badArguments('--interval must be between 100ms and 1h');
    const reader = new GlanceReader(client);
    try {
      await reader.begin();
      if (terminal.isInteractive && process.stdout.isTTY && !flags.once && format !== 'json') {
        await showUntilQuit(reader, flags.interval, terminal.interrupted);
        return EXIT_OK;
      }
      await reader.read();
      await sleep(Math.min(flags.interval, FIRST_INTERVAL_MS));
      const glance = await reader.read();
      const findings = diagnose(glance);
      const lines =
        format === 'json'
          ? [JSON.stringify({ version: 1, findings, ...glance })]
          : glanceLines(glance, PRINTED_COLUMNS);
      say(`${lines.join('\n')}\n`);
      return findings.some(({ tone }) => tone === 'bad') ? EXIT_FAILED : EXIT_OK;
    } finally {
      reader.close();
    }
  },
});

async function showUntilQuit(
  reader: GlanceReader,
  intervalMs: number,
  interrupted: AbortSignal,
): Promise<void> {
  const screen = new FullScreen();
  const signal = AbortSignal.any([interrupted, screen.quit]);
  try {
    for (let pauseMs = Math.min(intervalMs, FIRST_INTERVAL_MS); !signal.aborted; pauseMs = intervalMs) {
      const glance = await reader.read(signal);
      if (signal.aborted) return;
      const footer = `${new Date().toTimeString().slice(0, 8)}   q quits`;
      screen.show((columns) => [...glanceLines(glance, columns), '', footer]);
      await sleep(pauseMs, signal);
    }
  } finally {
    screen.close();
  }
}
