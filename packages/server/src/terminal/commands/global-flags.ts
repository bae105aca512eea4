/** The flags of every client command, with etcdctl's names and defaults, on the command line or as `ETCDCTL_…` variables. */
import {
  booleanFlag,
  durationFlag,
  type Flags,
  type FlagValues,
  readValue,
  sizeFlag,
  textFlag,
} from './flags.ts';

export const OUTPUT_FORMATS = ['simple', 'json', 'table', 'fields', 'protobuf'] as const;

export const GLOBAL_FLAGS = {
  endpoints: textFlag('members to connect to, separated by commas; the next one if one is unreachable', {
    default: '127.0.0.1:2379',
    isList: true,
  }),
  'discovery-srv': textFlag('find the members in the SRV records of this domain, instead of --endpoints', {
    short: 'd',
  }),
  'discovery-srv-name': textFlag('suffix of the SRV service name, if a domain has several clusters'),
  'insecure-discovery': booleanFlag('also use members that the SRV records list without TLS', {
    default: true,
  }),
  'write-out': textFlag('output format', { default: 'simple', short: 'w', choices: OUTPUT_FORMATS }),
  hex: booleanFlag('print bytes in hexadecimal'),
  'dial-timeout': durationFlag('how long to wait for a connection', { default: 2_000 }),
  'command-timeout': durationFlag('how long to wait for an answer; not for commands that wait by design', {
    default: 5_000,
  }),
  'keepalive-time': durationFlag('ping an idle connection this often; less than 10s counts as 10s', {
    default: 2_000,
  }),
  'keepalive-timeout': durationFlag('close a connection if a ping gets no answer for this time', {
    default: 6_000,
  }),
  'max-request-bytes': sizeFlag('refuse to send larger requests; 0: the server’s limit'),
  'max-recv-bytes': sizeFlag('fail on larger responses; 0: no limit'),
  'auth-jwt-token': textFlag('a token to authenticate with, instead of --user'),
  user: textFlag('NAME or NAME:PASSWORD; asks for a missing password'),
  password: textFlag('password of --user'),
  'insecure-transport': booleanFlag('no TLS, unless an endpoint or a TLS flag asks for it', {
    default: true,
  }),
  'insecure-skip-tls-verify': booleanFlag('accept any server certificate; only for tests'),
  cacert: textFlag('CA certificates to trust (PEM file)'),
  cert: textFlag('client certificate (PEM file)'),
  key: textFlag('private key of --cert (PEM file)'),
  debug: booleanFlag('accepted for etcdctl’s sake; has no effect'),
};

export type GlobalValues = FlagValues<typeof GLOBAL_FLAGS>;

/** Variables of single commands, and the one that used to select etcdctl's API version. */
const OTHER_VARIABLES = new Set(['ETCDCTL_API', 'ETCDCTL_WATCH_KEY', 'ETCDCTL_WATCH_RANGE_END']);

export interface EnvironmentReading {
  readonly given: ReadonlyMap<string, string | number | boolean>;
  readonly warnings: readonly string[];
  /** A variable whose flag is on the command line too, which is an error as in etcdctl. Over a file of credentials, the flag wins. */
  readonly conflict: string | undefined;
}

/** Reads `ETCDCTL_ENDPOINTS` for `--endpoints` and so on. @throws FlagProblem */
export function readEnvironment(
  environment: Readonly<Record<string, string | undefined>>,
  flags: Flags,
  onCommandLine: ReadonlySet<string>,
): EnvironmentReading {
  const given = new Map<string, string | number | boolean>();
  const warnings: string[] = [];
  let conflict: string | undefined;
  const names = new Map(
    Object.keys(flags).map((flag) => [`ETCDCTL_${flag.toUpperCase().replaceAll('-', '_')}`, flag]),
  );
  for (const [variable, text] of Object.entries(environment)) {
    if (!variable.startsWith('ETCDCTL_') || text === undefined || text === '') continue;
    const flag = names.get(variable);
    if (flag === undefined) {
      if (!OTHER_VARIABLES.has(variable)) warnings.push(`unrecognized environment variable ${variable}`);
    } else if (!onCommandLine.has(flag))
      given.set(
        flag,
        readValue(flag, flags[flag]!, text, (message) => warnings.push(message)),
      );
    else if (environment['SYNOD_CACERT'] === undefined) conflict ??= variable;
  }
  return { given, warnings, conflict };
}
