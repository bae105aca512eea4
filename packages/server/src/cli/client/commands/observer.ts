/** `synod observer list|remove`. */

import { type ListedObserver, OBSERVER_FIGURES } from '@synod/dashboard/glance/observer-tree.ts';
import { OBSERVER_CALLS } from '../../../services/health/declared-calls.ts';
import { clientCommand } from '../../../terminal/commands/client-command.ts';
import { callService, columns, firstWord, report } from '../../../terminal/commands/own-commands.ts';
import { printable } from '../../../terminal/process/help-layout.ts';

const FIGURES: Readonly<Record<string, (observer: ListedObserver) => string>> = {
  ...OBSERVER_FIGURES,
  Clients: ({ clientUrls }) => clientUrls.join() || '-',
  Trouble: ({ trouble }) => trouble?.problem ?? '',
};

export const observerList = clientCommand({
  usage: '',
  description:
    'The lag counts committed entries that an observer has yet to apply. `synod health` gives a summary.',
  flags: {},
  examples: ['synod observer list', 'synod observer list -w json'],
  async run(context) {
    firstWord(context, 'no argument', { min: 0, max: 0 });
    const output = await callService(context, OBSERVER_CALLS, 'list', {});
    const rows = output.observers.map((one) => Object.values(FIGURES).map((text) => printable(text(one))));
    return report(context, output, columns(context, Object.keys(FIGURES), rows));
  },
});

export const observerRemove = clientCommand({
  usage: '<name>',
  description: 'Stop the observer first. This does not lock it out: if it starts again, it enrols again.',
  flags: {},
  examples: ['synod observer remove o7'],
  async run(context) {
    const name = firstWord(context, 'the name of an observer');
    const output = await callService(context, OBSERVER_CALLS, 'remove', { name });
    return report(context, output, [`Observer ${printable(name)} removed`]);
  },
});
