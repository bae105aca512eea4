/** `synod token` and `synod user credentials`: what lets a machine or an application into a managed cluster. */
import { lstatSync, writeFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { TOKEN_ROLES } from '@synod/coordination/setup/setup-module.ts';
import { isDirectory, mayWriteIn, writeWhole } from '@synod/network/files/durable-files.ts';
import { pathWithHome } from '../../base/flags/home-path.ts';
import { certificateSettings, isHost } from '../../member/managed/cluster-settings.ts';
import { TOKEN_TTL_MS } from '../../member/managed/limits.ts';
import { ACCESS_KEY_CALLS } from '../../services/access-keys/declared-calls.ts';
import { type CommandContext, clientCommand } from '../../terminal/commands/client-command.ts';
import { badArguments, CommandFailure } from '../../terminal/commands/command-failure.ts';
import { booleanFlag, durationFlag, numberFlag, textFlag } from '../../terminal/commands/flags.ts';
import {
  callService,
  columns,
  firstWord,
  type OwnContext,
  report,
} from '../../terminal/commands/own-commands.ts';
import { EXIT_FAILED } from '../../terminal/process/exit-codes.ts';
import { callCluster } from './cluster-call.ts';
import {
  amazonAuthorities,
  authoritiesFor,
  authoritiesOf,
  authoritiesText,
  SYSTEM,
} from './further-authorities.ts';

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
  description:
    'Writes the environment variables that the user’s clients need. Each run creates a new secret. Earlier files and the user’s password stay valid. See docs/use/connect.md.',
  flags: {
    file: textFlag('where to write the file (default NAME.env)'),
    format: textFlag(
      'shell to source the file; plain for Docker, systemd and dotenv, with the CA in NAME-ca.pem',
      { default: 'shell', choices: ['shell', 'plain'] },
    ),
    'ca-path': textFlag('the path at which the application will find its copy of NAME-ca.pem'),
    via: textFlag(
      'connect through "agent", or through a host that is in the setting certificate-hosts or in your own certificate',
    ),
    'also-trust': textFlag(`further CAs for the CA file: files, and "${SYSTEM}" for those of this machine`, {
      isList: true,
    }),
    'password-generation': numberFlag(
      'after a leak: 1, 2 and so on each give the user another database password, also in later files',
    ),
    certificate: durationFlag(
      'also write NAME.pem, with a client certificate that lasts this long, and its key',
      { default: 0 },
    ),
  },
  examples: [
    'synod user credentials shop',
    'synod user credentials shop --format plain --ca-path /etc/shop/shop-ca.pem',
    'synod user credentials shop --via agent',
    'synod user credentials shop --via synod.example.com',
    'synod user credentials kubernetes --certificate 8760h',
  ],
  async run(context) {
    const user = firstWord(context, 'the name of a user');
    const { file, format, via, 'ca-path': caPath, certificate: certificateMs } = context.flags;
    const envFile = resolve(pathWithHome(file || `${encodeURIComponent(user)}.env`));
    const stem = envFile.replace(/\.env$/, '');
    const caFile = format === 'plain' || caPath !== '' ? `${stem}-ca.pem` : undefined;
    const certificateFile = certificateMs > 0 ? `${stem}.pem` : undefined;
    const files = [envFile, caFile, certificateFile].filter((path) => path !== undefined);
    const path = pathWithHome(caPath) || (caFile ?? envFile);
    if (via !== '' && !isHost(via))
      throw badArguments('--via takes "agent", or a host without a scheme and a port');
    if (format === 'plain') checkPlainValues(user, path);
    for (const newFile of files) checkNewFile(newFile);
    const alsoTrusted: string[] = context.flags['also-trust'].match(/[^,]+/g) ?? [];
    const further = authoritiesOf(alsoTrusted);
    const generation = context.flags['password-generation'];
    const wanted = { user, path, certificateMs, format, via, generation };
    const { keyId, text, authorities, certificate, ownerChain } = await callCluster(
      context,
      'createCredentials',
      wanted,
    );
    // A member of an earlier release ignores these options, and sends no CAs.
    if (authorities === undefined && (caFile !== undefined || via !== '' || generation !== 0)) {
      await callService(context, ACCESS_KEY_CALLS, 'delete', { id: keyId });
      throw new CommandFailure(
        EXIT_FAILED,
        '--format plain, --ca-path, --via and --password-generation need release 0.8.0 or later. Upgrade all members first',
      );
    }
    const ofOwner = ownerChain && authoritiesFor(ownerChain, further);
    if (ownerChain === undefined) {
      if (via !== '' && via !== 'agent') await warnOfUncertifiedHost(context, via.toLowerCase());
    } else if (ofOwner === undefined)
      context.terminal.error(
        'Warning: clients will reject your own certificate, because this machine does not know its CA. Write another file with --also-trust CA_FILE.\n',
      );
    further.push(...(ofOwner ?? []));
    // AWS_CA_BUNDLE replaces the CAs of AWS's SDKs, and only a shell can merge in the former ones.
    if (format === 'plain' && /^AWS_CA_BUNDLE=/m.test(text)) further.push(...amazonAuthorities());
    if (format === 'shell') writeWhole(envFile, text + authoritiesText(further, 'shell'));
    // SSL_CERT_FILE replaces the CAs of the application's system.
    else writeWhole(envFile, text + (alsoTrusted.includes(SYSTEM) ? `SSL_CERT_FILE=${path}\n` : ''));
    // The CA is public, and a container or a service often runs as another user.
    if (caFile !== undefined)
      writeFileSync(caFile, authorities + authoritiesText(further, 'pem'), { mode: 0o644 });
    if (certificateFile !== undefined) writeWhole(certificateFile, certificate!);
    if (generation !== 0)
      context.terminal.error(
        'Warning: the user’s database role keeps its former password until you give it the new one: see docs/use/connect.md.\n',
      );
    return report(context, { keyId, files }, [
      `Wrote ${files.join(' and ')}. To revoke the secret: synod access-key delete ${keyId}`,
    ]);
  },
});

async function warnOfUncertifiedHost(
  context: OwnContext & Pick<CommandContext, 'terminal'>,
  host: string,
): Promise<void> {
  const { settings } = await callCluster(context, 'show');
  const { hosts } = certificateSettings(settings);
  const certified = ['localhost', '127.0.0.1', ...hosts];
  if (certified.includes(host) || certified.includes(host.replace(/^[^.]+/, '*'))) return;
  context.terminal.error(
    `Warning: clients will reject the members' certificates at ${host}. Start each member with a --cert-file for that name, or run: synod config set certificate-hosts '${[...hosts, host]}'\n`,
  );
}

/** Docker, systemd and dotenv share no way to quote a value. */
function checkPlainValues(...values: string[]): void {
  const unfit = values.find((value) => /[#$'"`\\\p{Cc}]|^ | $/u.test(value));
  if (unfit !== undefined)
    throw badArguments(
      `--format plain cannot hold ${JSON.stringify(unfit)}: choose a user name and a --ca-path without quotes, #, $, \\ and outer spaces`,
    );
}

export function checkNewFile(path: string): void {
  if (!isDirectory(dirname(path)) || !mayWriteIn(dirname(path)))
    throw badArguments(
      `${dirname(path)} is not a directory that this user may write to: give another --file`,
    );
  const found = lstatSync(path, { throwIfNoEntry: false });
  if (found !== undefined && !(found.isFile() && found.size === 0))
    throw badArguments(`${path} exists: move it away, or give another --file`);
}
