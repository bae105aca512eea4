/** Finds the endpoint, the region, the proxy and the credentials for a bucket, where Amazon's clients find them. */
import { readFileSync } from 'node:fs';
import { Agent as HttpAgent } from 'node:http';
import { Agent as HttpsAgent } from 'node:https';
import { pemOf } from '@synod/network/tls/pem-file.ts';
import { valueOfVariable } from '../../../base/flags/flag-values.ts';
import { pathWithHome } from '../../../base/flags/home-path.ts';
import { BackupProblem } from '../backup-problem.ts';

export type TargetVariables = Readonly<Record<string, string | undefined>>;

interface S3Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string | undefined;
}

export interface S3Access {
  /** Undefined: Amazon's. */
  readonly endpoint: URL | undefined;
  readonly region: string;
  readonly httpAgent: HttpAgent;
  readonly httpsAgent: HttpsAgent;
  /** The variable that names a proxy for the endpoint's scheme. */
  readonly proxyVariable: string | undefined;
  /** Renews credentials that expire. */
  credentials(): Promise<S3Credentials>;
}

const CREDENTIALS_WAIT_MS = 30_000;
const READ_VARIABLE = /^(AWS_(?!PAGER|CLI_)|(HTTPS?|NO)_PROXY$)/i;
/** The hosts of Amazon, Backblaze and Wasabi, with the bucket and the region that they may name. */
const KNOWN_HOST =
  /^(?:(.+)\.)?s3[.-](?:dualstack\.)?(?:([a-z]{2}-[a-z-]+\d+)\.)?(?:amazonaws|backblazeb2|wasabisys)\.com(?:\.cn)?$/;

/** Rejects with BackupProblem. */
export async function s3Access(given: TargetVariables): Promise<S3Access> {
  const variables = cleaned(given);
  const key = keyIn(variables);
  // The library reads only the environment of the process.
  if (key === undefined) Object.assign(process.env, variables);
  const profile = key === undefined ? await profileSettings(variables['AWS_PROFILE']) : {};
  const address =
    variables['AWS_ENDPOINT_URL_S3'] ?? variables['AWS_ENDPOINT_URL'] ?? profile['endpoint_url'];
  const endpoint = address === undefined ? undefined : urlOf('AWS_ENDPOINT_URL', address, 'https');
  const region =
    variables['AWS_REGION'] ?? variables['AWS_DEFAULT_REGION'] ?? profile['region'] ?? 'us-east-1';
  if (!isRegion(region)) throw new BackupProblem(`AWS_REGION is no region: ${JSON.stringify(region)}`);
  const scheme = endpoint?.protocol === 'http:' ? 'http' : 'https';
  const agents = agentsOf(variables, variables['AWS_CA_BUNDLE'] ?? profile['ca_bundle']);
  return {
    endpoint,
    region: (endpoint && regionOfHost(endpoint.hostname)) ?? region,
    ...agents,
    proxyVariable: proxyVariableOf(variables, scheme),
    credentials: key === undefined ? await credentialChain(agents) : async () => key,
  };
}

export function isRegion(text: unknown): text is string {
  return typeof text === 'string' && /^[\w-]+$/.test(text);
}

/** With a slash at its end. Consoles show endpoints that already name the bucket. */
export function bucketUrl(bucket: string, region: string, endpoint: URL | undefined): URL {
  if (endpoint === undefined) {
    const host = `s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`;
    // Amazon's certificate does not cover a bucket with a dot in its name.
    return new URL(/^[a-z\d-]+$/.test(bucket) ? `https://${bucket}.${host}/` : `https://${host}/${bucket}/`);
  }
  const path = endpoint.pathname.replace(/\/*$/, '/');
  const namesBucket = path === `/${bucket}/` || KNOWN_HOST.exec(endpoint.hostname)?.[1] === bucket;
  return new URL(endpoint.origin + (namesBucket ? path : `${path}${bucket}/`));
}

/** Without quotation marks, line ends and empty values. */
function cleaned(given: TargetVariables): TargetVariables {
  const values = Object.entries(given)
    .filter(([name]) => READ_VARIABLE.test(name))
    .map(([name, text = '']) => valueOfVariable(name, text.trim()));
  const slip = values.find((value) => value.slip)?.slip;
  if (slip !== undefined) throw new BackupProblem(slip);
  return Object.fromEntries(values.flatMap(({ origin, text }) => (text === '' ? [] : [[origin, text]])));
}

function keyIn(variables: TargetVariables): S3Credentials | undefined {
  const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey } = variables;
  if (accessKeyId && secretAccessKey)
    return { accessKeyId, secretAccessKey, sessionToken: variables['AWS_SESSION_TOKEN'] };
  if (accessKeyId || secretAccessKey)
    throw new BackupProblem('set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or neither');
  return undefined;
}

async function profileSettings(name: string | undefined): Promise<TargetVariables> {
  const { parseKnownFiles } = await import('@smithy/core/config');
  const sections = await parseKnownFiles({});
  const profile = sections[name ?? 'default'];
  // The chain would go on to the machine's role.
  if (profile === undefined && name !== undefined)
    throw new BackupProblem(
      `AWS_PROFILE is ${JSON.stringify(name)}, but this user's ~/.aws/config and ~/.aws/credentials have no such profile. The files must be readable, and in UTF-8`,
    );
  const ofS3 = (sections[`services.${profile?.['services']}`] ?? profile)?.['s3.endpoint_url'];
  return { ...profile, endpoint_url: ofS3 ?? profile?.['endpoint_url'] };
}

async function credentialChain(agents: object): Promise<S3Access['credentials']> {
  const { defaultProvider } = await import('@aws-sdk/credential-provider-node');
  const requestHandler = { ...agents, requestTimeout: CREDENTIALS_WAIT_MS, throwOnRequestTimeout: true };
  const provider = defaultProvider({ clientConfig: { requestHandler }, ignoreCache: true, maxRetries: 2 });
  return () =>
    provider().catch(({ message }: Error) => {
      throw new BackupProblem(
        `there are no credentials for S3 (${message}). Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE, or give the machine a role. A member under systemd reads its variables from /etc/synod/environment`,
      );
    });
}

/** The message leaves the text out, because it may contain a password. */
function urlOf(variable: string, text: string, usualScheme: string): URL {
  const url = URL.parse(text.includes('://') ? text : `${usualScheme}://${text}`);
  if (url?.protocol === 'http:' || url?.protocol === 'https:') return url;
  throw new BackupProblem(`${variable} must have the form http://HOST:PORT or https://HOST:PORT`);
}

function regionOfHost(host: string): string | undefined {
  return host.endsWith('.r2.cloudflarestorage.com') ? 'auto' : KNOWN_HOST.exec(host)?.[2];
}

function proxyVariableOf(variables: TargetVariables, scheme: string): string | undefined {
  return [`${scheme}_proxy`, `${scheme.toUpperCase()}_PROXY`].find((name) => name in variables);
}

function agentsOf(variables: TargetVariables, caFile: string | undefined) {
  const proxyOf = (scheme: string): string => {
    const name = proxyVariableOf(variables, scheme);
    return name === undefined ? '' : urlOf(name, variables[name]!, 'http').href;
  };
  const direct = (variables['no_proxy'] ?? variables['NO_PROXY'])?.match(/[^\s,]+/g) ?? [];
  // For curl and Amazon's command, a domain includes its subdomains. Node wants a leading dot for those.
  const NO_PROXY = direct.flatMap((host) => [host, `.${host}`]).join();
  const options = {
    keepAlive: true,
    proxyEnv: { HTTP_PROXY: proxyOf('http'), HTTPS_PROXY: proxyOf('https'), NO_PROXY },
  };
  return {
    httpAgent: new HttpAgent(options),
    httpsAgent: new HttpsAgent({ ...options, ...(caFile && { ca: certificatesIn(caFile) }) }),
  };
}

function certificatesIn(file: string): Buffer {
  try {
    return pemOf(readFileSync(pathWithHome(file)));
  } catch (error) {
    throw new BackupProblem(`AWS_CA_BUNDLE cannot be read: ${(error as Error).message}`);
  }
}
