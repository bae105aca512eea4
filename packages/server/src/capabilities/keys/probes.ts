/**
 * Health checks over HTTP: `/health`, etcd's older form, and `/livez` and `/readyz` in the form of Kubernetes, with a path for each
 * check. The answers are etcd's, down to the order of the fields. Only the check `disk_speed` is Synod's own, so it is listed only if it fails.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import {
  ALL_AFTER,
  type Failure,
  key,
  MEMBER_CALLER,
  type RangeQuery,
  type RangeResult,
  rangeQuery,
} from '@synod/coordination';
import type { CoordinationService, ServiceFailure } from '@synod/coordination/service/service-api.ts';
import { refusesMethod, sendText, sendWhole, TEXT_TYPE } from '@synod/network/http1/text-answers.ts';
import { alarmName } from './calls/alarm-names.ts';
import { ETCD_ERRORS, wireErrorOf } from './calls/error-table.ts';
import type { EtcdObserver } from './calls/etcd-observer.ts';

export interface ProbeRequest {
  readonly service: CoordinationService;
  readonly observer: EtcdObserver;
  /** Why the disk counts as failing, if it does. */
  readonly diskTrouble?: (() => string | undefined) | undefined;
  readonly query: URLSearchParams;
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
}

/** The read that checks whether the member answers, as in etcd: the first key, without its value. */
const FIRST_KEY: RangeQuery = rangeQuery({ from: key('\0'), to: ALL_AFTER }, { limit: 1, keysOnly: true });

/** Calls `done` with what is wrong; undefined if the read succeeded. */
function read(
  service: CoordinationService,
  linearizable: boolean,
  done: (trouble: string | undefined) => void,
): void {
  // It needs no rights, because what it reads is shown to no one.
  const completion = {
    complete(result: RangeResult | Failure | ServiceFailure) {
      done(result.kind === 'range' ? undefined : wireErrorOf(result).text);
    },
  };
  service.range(FIRST_KEY, linearizable, completion, MEMBER_CALLER);
}

/**
 * `/health`. `?serializable=true` checks this member only, which needs neither a leader nor a quorum. Every active alarm counts as
 * unhealthy, except those that `?exclude=` names.
 */
export function health({ service, observer, query, request, response }: ProbeRequest): void {
  if (refusesMethod(request, response)) return;
  const tell = (reason: string): void => {
    observer.healthTold(reason === '');
    sendHealth(response, reason);
  };
  const excluded = new Set(query.getAll('exclude'));
  const alarm = service.activeAlarms().find(({ kind }) => !excluded.has(alarmName(kind)));
  if (alarm !== undefined) {
    tell(`ALARM ${alarmName(alarm.kind)}`);
    return;
  }
  const isSerializable = query.get('serializable') === 'true';
  if (!isSerializable && !service.hasLeader) tell('RAFT NO LEADER');
  else if (!isSerializable && service.isStalled) tell('WRITES TIME OUT');
  else
    read(service, !isSerializable, (trouble) => tell(trouble === undefined ? '' : `RANGE ERROR:${trouble}`));
}

function sendHealth(response: ServerResponse, reason: string): void {
  const body = JSON.stringify({ health: reason === '' ? 'true' : 'false', reason });
  if (reason === '') sendWhole(response, 200, { 'content-type': TEXT_TYPE }, body);
  else sendText(response, 503, `${body}\n`);
}

type Check = (request: ProbeRequest, done: (trouble: string | undefined) => void) => void;

const CHECKS = {
  // The read may wait until a snapshot is loaded. A supervisor must not restart the member for that.
  serializable_read: ({ service }, done) =>
    service.isTakingSnapshot ? done(undefined) : read(service, false, done),
  // A balancer would give up before the read does.
  linearizable_read: ({ service }, done) =>
    service.isCutOff ? done(ETCD_ERRORS.noLeader.text) : read(service, true, done),
  data_corruption: ({ service }, done) =>
    done(
      service.activeAlarms().some(({ kind }) => kind === 'corrupt')
        ? `alarm activated: ${alarmName('corrupt')}`
        : undefined,
    ),
  non_learner: ({ service }, done) => done(service.isLearner ? 'not supported for learner' : undefined),
  disk_speed: ({ diskTrouble }, done) => done(diskTrouble?.()),
} as const satisfies Record<string, Check>;
type CheckName = keyof typeof CHECKS;

export const PROBES: Readonly<Record<'livez' | 'readyz', readonly CheckName[]>> = {
  livez: ['serializable_read'],
  readyz: ['data_corruption', 'serializable_read', 'linearizable_read', 'non_learner', 'disk_speed'],
};

/**
 * `/livez` and `/readyz`: runs all checks except those of `?exclude=`, or the one that the path names. Failed checks are always
 * listed, successful ones only with `?verbose`.
 */
export function probe(
  probeRequest: ProbeRequest,
  kind: keyof typeof PROBES,
  checkName: string | undefined,
): void {
  const { observer, query, request, response } = probeRequest;
  const excluded = new Set(query.getAll('exclude'));
  const names = PROBES[kind].filter((name) =>
    checkName === undefined ? !excluded.has(name) : name === checkName,
  );
  if (checkName !== undefined && names.length === 0) {
    sendText(response, 404, '404 page not found\n');
    return;
  }
  if (refusesMethod(request, response)) return;
  const lines: string[] = [];
  let failed = false;
  const next = (at: number): void => {
    const name = names[at];
    if (name === undefined) {
      const report = lines.join('');
      if (failed) sendText(response, 503, `${report}\n`);
      else sendText(response, 200, `${query.has('verbose') ? report : ''}ok\n`);
      return;
    }
    CHECKS[name](probeRequest, (trouble) => {
      failed ||= trouble !== undefined;
      observer.checked(kind, name, trouble === undefined);
      if (trouble !== undefined) lines.push(`[-]${name} failed: ${trouble}\n`);
      else if (name !== 'disk_speed') lines.push(`[+]${name} ok\n`);
      next(at + 1);
    });
  };
  next(0);
}
