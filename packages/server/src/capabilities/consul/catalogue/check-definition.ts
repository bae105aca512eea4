/** Reads a check as clients register it at an agent. */

import type { CatalogueCheck, CheckRun, CheckStatus } from '@synod/coordination';
import { parseGoDuration } from '../../../base/values/durations.ts';
import { badRequest } from '../calls/consul-error.ts';
import { decodeFailed, type JsonFields } from '../calls/json.ts';
import {
  type CheckPlan,
  type CheckTask,
  type CheckTls,
  type Place,
  placeOf,
  writePlan,
} from '../checks/check-plan.ts';
import { isLoopback } from '../checks/target-rules.ts';

/** A shorter interval counts as this. */
const INTERVAL_MIN_MS = 1_000;
const TIMEOUT_MS = 10_000;
const SCRIPT_TIMEOUT_MS = 30_000;
const OUTPUT_BYTES_MAX = 4_096;
/** A shorter time before a critical service is removed counts as this. */
const DEREGISTER_MIN_MS = 60_000;
/** The longest duration that Go can hold. */
const DURATION_MAX_MS = 2 ** 63 / 1e6;

export interface CheckContext {
  readonly node: string;
  /** The member that takes the registration. Empty: the node's agent runs the check. */
  readonly home: string;
  /** How to allow scripts. Undefined: they are allowed. */
  readonly scriptRefusal: string | undefined;
  /** The machine that `localhost` means: that which runs the check, that of a client elsewhere, or one behind a proxy. */
  readonly localhost: 'runner' | 'client' | 'unknown';
}

export const STATUSES: readonly CheckStatus[] = ['passing', 'warning', 'critical'];

/** A check that is registered by itself. @throws ConsulError */
export function singleCheckOf(fields: JsonFields, context: CheckContext): CatalogueCheck {
  const serviceId = fields.text('ServiceID') ?? '';
  if ((fields.text('Name') ?? '') === '') throw badRequest('Missing check name');
  if (!['', ...STATUSES].includes(fields.text('Status') ?? '')) throw badRequest('Bad check status');
  return checkOf(fields, context, { name: '', id: '', serviceId });
}

/** `name`, `id`: if the definition has none. @throws ConsulError */
export function checkOf(
  fields: JsonFields,
  context: CheckContext,
  names: { readonly name: string; readonly id: string; readonly serviceId: string },
): CatalogueCheck {
  const { node, home } = context;
  const status = (fields.text('Status') || 'critical') as CheckStatus;
  if (!STATUSES.includes(status)) throw badRequest("Status for checks must 'passing', 'warning', 'critical'");
  const name = fields.identifier('Name') || names.name;
  const ttlMs = durationOf(fields, 'TTL');
  const task = taskOf(fields, node);
  const intervalMs = durationOf(fields, 'Interval');
  const problem = problemOf(task, { ttlMs, intervalMs }) ?? (task && refusalOf(task, context));
  if (problem !== undefined) throw badRequest(`Invalid check: ${problem}`);
  const deregisterAfterMs = durationOf(fields, 'DeregisterCriticalServiceAfter');
  const run: CheckRun = {
    home,
    isMovable: task !== undefined && isMovable(task, context),
    ttlMs: Math.ceil(ttlMs),
    deregisterAfterMs:
      deregisterAfterMs === 0 ? 0 : Math.round(Math.max(deregisterAfterMs, DEREGISTER_MIN_MS)),
  };
  return {
    node,
    id: fields.identifier('CheckID') || fields.identifier('ID') || names.id || name,
    name,
    status,
    notes: fields.text('Notes') ?? '',
    output: fields.text('Output') ?? '',
    serviceId: names.serviceId,
    type: task?.kind ?? 'ttl',
    interval: shownDuration(fields, 'Interval'),
    timeout: shownDuration(fields, 'Timeout'),
    definition: task === undefined ? '' : writePlan(planOf(fields, task, intervalMs)),
    run,
  };
}

function planOf(fields: JsonFields, task: CheckTask, intervalMs: number): CheckPlan {
  const timeoutMs = durationOf(fields, 'Timeout');
  const count = (name: string): number => {
    const value = Number(fields.integer(name) ?? 0);
    if (value < 0) throw badRequest(`Invalid check: ${name} must be positive`);
    return value;
  };
  const failuresToFail = count('FailuresBeforeCritical');
  return {
    task,
    intervalMs: Math.max(intervalMs, INTERVAL_MIN_MS),
    timeoutMs: timeoutMs > 0 ? timeoutMs : task.kind === 'script' ? SCRIPT_TIMEOUT_MS : TIMEOUT_MS,
    outputBytesMax: Math.min(count('OutputMaxSize') || OUTPUT_BYTES_MAX, OUTPUT_BYTES_MAX),
    successesToPass: count('SuccessBeforePassing'),
    failuresToWarn: count('FailuresBeforeWarning') || failuresToFail,
    failuresToFail,
  };
}

/** Undefined: a client reports. @throws ConsulError */
function taskOf(fields: JsonFields, node: string): CheckTask | undefined {
  const text = (name: string): string => fields.text(name) ?? '';
  const tls: NonNullable<CheckTls> = {
    serverName: text('TLSServerName'),
    isUnverified: fields.boolean('TLSSkipVerify') ?? false,
  };
  const tlsIf = (name: string, isDefault: boolean): { readonly tls?: CheckTls } =>
    (fields.boolean(name) ?? isDefault) ? { tls } : {};
  const args = fields.texts('Args') ?? fields.texts('ScriptArgs') ?? [];
  if (text('HTTP') !== '') return httpTask(fields, text('HTTP'), tls);
  if (text('TCP') !== '') return { kind: 'tcp', place: given(text('TCP')), ...tlsIf('TCPUseTLS', false) };
  if (text('UDP') !== '') return { kind: 'udp', place: given(text('UDP')) };
  if (text('H2PING') !== '')
    return { kind: 'h2ping', place: given(text('H2PING')), ...tlsIf('H2PingUseTLS', true) };
  if (text('GRPC') !== '') {
    const [place = '', ...service] = text('GRPC').split('/');
    return { kind: 'grpc', place: given(place), service: service.join('/'), ...tlsIf('GRPCUseTLS', false) };
  }
  if (text('AliasService') !== '' || text('AliasNode') !== '')
    return { kind: 'alias', node: text('AliasNode') || node, serviceId: text('AliasService') };
  if (text('DockerContainerID') !== '') throw badRequest('Invalid check: Docker checks are not supported');
  if (text('OSService') !== '')
    throw badRequest('Invalid check: checks of system services are not supported');
  return args.length > 0 ? { kind: 'script', args } : undefined;
}

function httpTask(fields: JsonFields, url: string, tls: NonNullable<CheckTls>): CheckTask {
  const parsed = URL.canParse(url) ? new URL(url) : undefined;
  if (parsed === undefined || !/^https?:$/.test(parsed.protocol))
    throw badRequest(`Invalid check: ${JSON.stringify(url)} is no http:// or https:// URL`);
  return {
    kind: 'http',
    url,
    method: fields.text('Method') || 'GET',
    headers: headersOf(fields.get('Header') ?? {}),
    body: fields.text('Body') ?? '',
    followsRedirects: !(fields.boolean('DisableRedirects') ?? false),
    tls,
  };
}

export function headersOf(given: unknown): Readonly<Record<string, readonly string[]>> {
  const isList = (values: unknown): boolean =>
    Array.isArray(values) && values.every((value) => typeof value === 'string');
  if (
    typeof given !== 'object' ||
    given === null ||
    Array.isArray(given) ||
    !Object.values(given).every(isList)
  )
    throw decodeFailed("'Header' expected an object with lists of strings");
  return given as Record<string, readonly string[]>;
}

/** `HOST:PORT`, or `:PORT` on this machine. @throws ConsulError */
function given(text: string): Place {
  const [, inBrackets, plain, port] = /^(?:\[([^\]]+)\]|([^:]*)):(\d{1,5})$/.exec(text) ?? [];
  const host = inBrackets ?? plain;
  if (host === undefined || !(Number(port) <= 65_535))
    throw badRequest(`Invalid check: ${JSON.stringify(text)} is no host:port`);
  return { host: host || 'localhost', port: Number(port) };
}

function problemOf(
  task: CheckTask | undefined,
  { ttlMs, intervalMs }: { readonly ttlMs: number; readonly intervalMs: number },
): string | undefined {
  if (ttlMs > 0 && intervalMs > 0) return 'Interval and TTL cannot both be specified';
  if (task === undefined) return ttlMs > 0 ? undefined : 'TTL must be > 0 for TTL checks';
  if (ttlMs > 0) return `TTL must be not be set for ${task.kind} checks`;
  if (task.kind === 'alias') return intervalMs > 0 ? 'Interval cannot be set for Alias checks' : undefined;
  return intervalMs > 0
    ? undefined
    : 'Interval must be > 0 for Script, HTTP, H2PING, TCP, UDP or GRPC checks';
}

function refusalOf(task: CheckTask, { scriptRefusal, localhost }: CheckContext): string | undefined {
  if (task.kind === 'script') return scriptRefusal && `Scripts are disabled on this agent; ${scriptRefusal}`;
  return localhost === 'unknown' && isLoopback(placeOf(task)?.host ?? '')
    ? "localhost would be the member's machine, not yours: name your host's address, use a TTL, or run `synod agent` there"
    : undefined;
}

/** Another member reaches another machine at a loopback address, and has no scripts. An alias is computed from the catalogue. */
function isMovable(task: CheckTask, { home, localhost }: CheckContext): boolean {
  if (task.kind === 'alias') return true;
  const host = placeOf(task)?.host;
  return home !== '' && host !== undefined && (localhost === 'client' || !isLoopback(host));
}

/** Milliseconds; 0 if there is none. A number counts nanoseconds. @throws ConsulError */
export function durationOf(fields: JsonFields, name: string): number {
  const value = fields.get(name);
  if (value === undefined || value === '') return 0;
  const milliseconds =
    typeof value === 'string' ? parseGoDuration(value) : Number(fields.integer(name)) / 1e6;
  if (milliseconds === undefined || !(milliseconds >= 0 && milliseconds <= DURATION_MAX_MS))
    throw decodeFailed(`time: invalid duration ${JSON.stringify(String(value))}`);
  return milliseconds;
}

export function shownDuration(fields: JsonFields, name: string): string {
  const value = fields.get(name);
  return typeof value === 'string' ? value : value === undefined ? '' : `${durationOf(fields, name)}ms`;
}
