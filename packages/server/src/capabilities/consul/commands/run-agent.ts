/** `synod agent` as a process: its flags, its signals and its exit code. */

import { readFileSync } from 'node:fs';
import { textOfFile } from '@synod/network/files/file-text.ts';
import { portOf } from '@synod/network/sockets/socket-url.ts';
import { openLog } from '../../../base/log/open-log.ts';
import { EXIT_FAILED, EXIT_OK } from '../../../terminal/process/exit-codes.ts';
import { noteStart, refuseRootInOthers, rememberedFlags } from '../../../terminal/process/last-start.ts';
import { tellSystemd } from '../../../terminal/process/notify-parent.ts';
import { sayOnStderr } from '../../../terminal/process/say-on-stderr.ts';
import { AgentDirectory } from '../agent/agent-directory.ts';
import { identify } from '../agent/agent-identity.ts';
import { readAgentFiles } from '../agent/config-files.ts';
import { HostAgent, type PortName } from '../agent/host-agent.ts';
import type { MemberDoors } from '../agent/member-connections.ts';
import { TargetRules } from '../checks/target-rules.ts';
import { answerSettings } from '../dns/dns-flags.ts';

/** Five fit into the time after which a node fails. */
const HEARTBEAT_MS = 2_000;
const REVOKED =
  "the cluster no longer knows this agent: its token was revoked, another host took its name, or a backup from before its first start was restored. Start it with a token from 'synod token create --role agent'";

export interface AgentCommandOptions extends Partial<Record<`${PortName}Port`, number | 'off'>> {
  readonly tokenFile?: string;
  readonly name?: string;
  readonly address?: string;
  readonly dataDir: string;
  readonly configDir?: readonly string[];
  readonly configFile?: readonly string[];
  readonly validate?: true;
  readonly enableLocalScriptChecks?: true;
  readonly consulCheckTargets: string;
  readonly listen: string;
  readonly hostWhitelist?: string;
  /** Those of DNS. */
  readonly [other: string]: unknown;
}

/** The flags that give an agent its addresses. They last until a start gives another value. */
const REMEMBERED_FLAGS = /^(address|listen|.*-port)$/;

/** @param addFlags parses further flags into `options` @returns the exit code */
export async function runAgent(
  token: string | undefined,
  options: AgentCommandOptions,
  addFlags: (flags: string[]) => void,
): Promise<number> {
  // This hides the token from the list of processes.
  process.title = 'synod agent';
  const log = openLog({ level: 'info', format: 'auto', outputs: ['stderr'] });
  const started = Promise.withResolvers<HostAgent>();
  process.on(
    'SIGHUP',
    () =>
      void started.promise
        .then((agent) => agent.reload())
        .catch(({ message }: Error) => log.error(`could not reload: ${message}`)),
  );
  try {
    const given = lastingFlags(token);
    const isWanted = (name: string): boolean =>
      REMEMBERED_FLAGS.test(name) && !given.some((word) => word.split('=')[0] === `--${name}`);
    const remembered = options.validate
      ? []
      : [...rememberedFlags(options.dataDir, isWanted, log.warn)].map(([name, text]) => `--${name}=${text}`);
    addFlags(remembered);
    const paths = [...(options.configDir ?? []), ...(options.configFile ?? [])];
    const readFiles = () => readAgentFiles(paths, options.enableLocalScriptChecks === true);
    // Wrong flags and files are found before the cluster hears of this agent.
    const settings = { ...settingsOf(options), readFiles, log };
    const files = readFiles();
    if (options.validate) return EXIT_OK;
    refuseRootInOthers(options.dataDir);
    const identity = await identify({
      ...settings,
      token: token ?? tokenBesideArguments(options),
      name: options.name ?? files.name,
      address: options.address || files.address,
      meta: files.meta,
    });
    // Scripts inherit the environment.
    delete process.env['SYNOD_TOKEN'];
    const agent = new HostAgent({ ...settings, ...identity });
    const signals = ['SIGINT', 'SIGTERM'].map(
      (name) => new Promise<string>((resolve) => process.on(name, resolve)),
    );
    const ending = Promise.race([agent.ended, ...signals]);
    if ((await Promise.race([ending, agent.start()])) === undefined) {
      started.resolve(agent);
      noteStart(options.dataDir, { command: 'agent', flags: [...remembered, ...given] }, log.warn);
      log.info('the agent is ready', {
        node: identity.credential.name,
        address: identity.address,
        ...agent.ports,
      });
      tellSystemd('READY=1', log.warn);
    }
    const why = await ending;
    agent.stop();
    if (why === 'revoked') throw new Error(REVOKED);
    log.info('the agent has stopped', { why });
    return EXIT_OK;
  } catch (error) {
    sayOnStderr(`synod agent: ${(error as Error).message}`);
    return EXIT_FAILED;
  }
}

function lastingFlags(token: string | undefined): string[] {
  const words = process.argv.slice(process.argv.indexOf('agent') + 1);
  const isOnce = (word = ''): boolean => word === '--token-file' || word === '--data-dir';
  return words.filter((word, at) => word !== token && !isOnce(word.split('=')[0]) && !isOnce(words[at - 1]));
}

function settingsOf(options: AgentCommandOptions) {
  const listed = (text = ''): string[] => text.toLowerCase().match(/[^\s,]+/g) ?? [];
  const optionOf = (flag: string): unknown =>
    options[flag.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase())];
  return {
    directory: new AgentDirectory(options.dataDir),
    listenHost: options.listen,
    ports: {
      http: options.httpPort,
      dns: options.dnsPort,
      etcd: options.etcdPort,
      postgres: options.postgresPort,
      sqs: options.sqsPort,
      s3: options.s3Port,
      webdav: options.webdavPort,
    },
    hosts: listed(options.hostWhitelist),
    dns: answerSettings({ of: (flag) => ({ origin: `--${flag}`, text: String(optionOf(flag) ?? '') }) }),
    rules: new TargetRules(listed(options.consulCheckTargets)),
    doorsOf,
    heartbeatMs: HEARTBEAT_MS,
  };
}

function tokenBesideArguments({ tokenFile }: AgentCommandOptions): string | undefined {
  if (tokenFile === undefined) return process.env['SYNOD_TOKEN'] || undefined;
  try {
    return textOfFile(readFileSync(tokenFile));
  } catch (error) {
    throw new Error(`cannot read --token-file: ${(error as Error).message}`);
  }
}

/** Members that `synod init` and `synod join` have made have their ports at these offsets. */
function doorsOf(endpoint: string): MemberDoors {
  const { protocol, hostname } = new URL(endpoint);
  const at = (offset: number): string => `${protocol}//${hostname}:${portOf(endpoint) + offset}`;
  return { clients: at(0), consul: at(3), postgres: at(6), sqs: at(7), s3: at(8), webdav: at(9) };
}
