/** `synod token` and `synod user credentials`: what lets a machine or an application into a managed cluster. */
import { lstatSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { TOKEN_ROLES } from '@synod/coordination/setup/setup-module.ts';
import { isDirectory, mayWriteIn, writeWhole } from '@synod/network/files/durable-files.ts';
import { pathWithHome } from '../../base/flags/home-path.ts';
import { TOKEN_TTL_MS } from '../../member/managed/limits.ts';
import { clientCommand } from '../../terminal/commands/client-command.ts';
import { badArguments } from '../../terminal/commands/command-failure.ts';
import { booleanFlag, durationFlag, textFlag } from '../../terminal/commands/flags.ts';
import { columns, firstWord, report } from '../../terminal/commands/own-commands.ts';
import { callCluster } from './cluster-call.ts';

export const tokenCreate = clientCommand({
  usage: '[options]',
  description:
    'The token is shown only once. Any number of machines can use it until it expires. A voter gets all data and keys. An observer is trusted like a voter.',
  flags: {
    role: textFlag('voter or observer for `synod join`, agent for `synod agent`', {
      default: 'voter',
      choices: TOKEN_ROLES,
    }),
    ttl: durationFlag('how long machines can join with it', { default: TOKEN_TTL_MS }),
    grant: textFlag('roles that its agents get beside the rights to their node and services', {
      isList: true,
    }),
  },
  examples: [
    'synod token create',
    'synod token create --role observer',
    'synod token create --role agent --ttl 720h --grant shop',
  ],
  async run(context) {
    firstWord(context, 'no argument', { min: 0, max: 0 });
    const { role, ttl, grant } = context.flags;
    const made = await callCluster(context, 'createToken', {
      role,
      ttlMs: ttl,
      grants: grant.match(/[^,]+/g) ?? [],
    });
    if (role === 'observer')
      context.terminal.error('An observer is trusted like a voter: this token gives all data and keys.\n');
    return report(context, made, [made.token]);
  },
});

export const tokenList = clientCommand({
  usage: '',
  description: '',
  flags: {},
  examples: ['synod token list'],
  async run(context) {
    firstWord(context, 'no argument', { min: 0, max: 0 });
    const output = await callCluster(context, 'listTokens');
    const rows = output.tokens.map(({ id, role, expiresMs, grants, agentCount, isRetired }) => [
      id,
      role,
      isRetired || expiresMs <= Date.now() ? 'expired' : new Date(expiresMs).toISOString(),
      role === 'agent' ? String(agentCount) : '',
      grants.join(),
    ]);
    return report(context, output, columns(context, ['ID', 'Role', 'Expires', 'Agents', 'Grants'], rows));
  },
});

export const tokenRevoke = clientCommand({
  usage: '<id or token> [options]',
  description:
    'Members and observers that joined with it stay. Agents that joined with it lose their rights.',
  flags: { 'keep-agents': booleanFlag('only let it expire now, so that its agents go on') },
  examples: ['synod token revoke 5f0c2a91'],
  async run(context) {
    const word = firstWord(context, 'a token or its id');
    const keepsAgents = context.flags['keep-agents'];
    const token = await callCluster(context, 'revokeToken', { id: word.split('.')[2] ?? word, keepsAgents });
    const agents =
      token.agentCount === 0
        ? ''
        : `. Agents that ${keepsAgents ? 'go on' : 'lost their rights'}: ${token.agentCount}`;
    return report(context, token, [`Token ${token.id} revoked${agents}`]);
  },
});

export const userCredentials = clientCommand({
  usage: '<name> [options]',
  description: `Writes one file with all that the user’s clients need. Each run makes a new secret. Earlier files and the user’s password stay valid.`,
  flags: {
    file: textFlag('where to write it; empty: NAME.env'),
    certificate: durationFlag(
      'also write FILE.pem, with a client certificate that lasts this long, and its key',
      { default: 0 },
    ),
  },
  examples: ['synod user credentials shop', 'synod user credentials kubernetes --certificate 8760h'],
  async run(context) {
    const user = firstWord(context, 'the name of a user');
    const { file, certificate: certificateMs } = context.flags;
    const path = resolve(pathWithHome(file || `${encodeURIComponent(user)}.env`));
    const certificatePath = `${path.replace(/\.env$/, '')}.pem`;
    const files = certificateMs > 0 ? [path, certificatePath] : [path];
    for (const one of files) checkNewFile(one);
    const { keyId, text, certificate } = await callCluster(context, 'createCredentials', {
      user,
      path,
      certificateMs,
    });
    writeWhole(path, text);
    if (certificate !== undefined) writeWhole(certificatePath, certificate);
    return report(context, { keyId, files }, [
      `Wrote ${files.join(' and ')}. To end its secret: synod access-key delete ${keyId}`,
    ]);
  },
});

function checkNewFile(path: string): void {
  if (!isDirectory(dirname(path)) || !mayWriteIn(dirname(path)))
    throw badArguments(
      `${dirname(path)} is not a directory that this user may write to: give another --file`,
    );
  const found = lstatSync(path, { throwIfNoEntry: false });
  if (found !== undefined && !(found.isFile() && found.size === 0))
    throw badArguments(`${path} exists: move it away, or give another --file`);
}
