/** How a member runs a health check. Plans are stored with their checks as JSON, so new fields must be optional. */

export interface Place {
  readonly host: string;
  readonly port: number;
}

/** Undefined: no TLS. */
export type CheckTls =
  | { readonly serverName: string /** Accepts any certificate. */; readonly isUnverified: boolean }
  | undefined;

/** What a run looks at. */
export type CheckTask =
  | {
      readonly kind: 'http';
      readonly url: string;
      readonly method: string;
      readonly headers: Readonly<Record<string, readonly string[]>>;
      readonly body: string;
      readonly followsRedirects: boolean;
      readonly tls: NonNullable<CheckTls>;
    }
  | { readonly kind: 'tcp' | 'h2ping'; readonly place: Place; readonly tls?: CheckTls }
  | { readonly kind: 'udp'; readonly place: Place }
  | { readonly kind: 'grpc'; readonly place: Place; readonly service: string; readonly tls?: CheckTls }
  | { readonly kind: 'script'; readonly args: readonly string[] }
  /** Takes over the worst status of a service's checks, or of a node's without `serviceId`. */
  | { readonly kind: 'alias'; readonly node: string; readonly serviceId: string };

export interface CheckPlan {
  readonly task: CheckTask;
  readonly intervalMs: number;
  readonly timeoutMs: number;
  readonly outputBytesMax: number;
  /** Good runs in a row before the check passes, and bad ones before it warns and turns critical. 0 and 1 mean at once. */
  readonly successesToPass: number;
  readonly failuresToWarn: number;
  readonly failuresToFail: number;
}

export function writePlan(plan: CheckPlan): string {
  return JSON.stringify(plan);
}

export function readPlan(text: string): CheckPlan {
  return JSON.parse(text) as CheckPlan;
}

/** Where a run connects to. Undefined: nowhere. */
export function placeOf(task: CheckTask): Place | undefined {
  if (task.kind === 'script' || task.kind === 'alias') return undefined;
  if (task.kind !== 'http') return task.place;
  const { hostname, port, protocol } = new URL(task.url);
  return {
    host: hostname.replace(/^\[|\]$/g, ''),
    port: port === '' ? (protocol === 'https:' ? 443 : 80) : Number(port),
  };
}
