/** `synod access-key add|list|delete`. */
import { ACCESS_KEY_CALLS } from '../../../services/access-keys/declared-calls.ts';
import { clientCommand } from '../../../terminal/commands/client-command.ts';
import { callService, columns, firstWord, report } from '../../../terminal/commands/own-commands.ts';
import { warnOfDatabasePassword } from '../../managed/other-logins.ts';
import { warnIfAuthIsOff } from '../auth-notice.ts';

export const accessKeyAdd = clientCommand({
  usage: '<user>',
  description:
    'The secret is shown only once. From the first key on, clients of Amazon’s protocols must sign with one.',
  flags: {},
  examples: ['synod access-key add mailer', 'export $(synod access-key add mailer)'],
  async run(context) {
    const key = await callService(context, ACCESS_KEY_CALLS, 'add', {
      user: firstWord(context, 'the name of a user'),
    });
    await warnIfAuthIsOff(context);
    return report(context, key, [`AWS_ACCESS_KEY_ID=${key.id}`, `AWS_SECRET_ACCESS_KEY=${key.secret}`]);
  },
});

export const accessKeyList = clientCommand({
  usage: '',
  description: '',
  flags: {},
  examples: ['synod access-key list'],
  async run(context) {
    firstWord(context, 'no argument', { min: 0, max: 0 });
    const output = await callService(context, ACCESS_KEY_CALLS, 'list', {});
    const rows = output.keys.map(({ id, user, created }) => [id, user, created]);
    return report(context, output, columns(context, ['ID', 'User', 'Created'], rows));
  },
});

export const accessKeyDelete = clientCommand({
  usage: '<id>',
  description:
    'The database password in a credentials file stays valid. docs/use/connect.md says how to revoke it.',
  flags: {},
  examples: ['synod access-key delete SYND0123456789ABCDEF'],
  async run(context) {
    const id = firstWord(context, 'the id of an access key');
    const output = await callService(context, ACCESS_KEY_CALLS, 'delete', { id });
    await warnOfDatabasePassword(context, id);
    return report(context, output, [`Access key ${id} deleted`]);
  },
});
