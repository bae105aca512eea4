/** Calls the member that served the page. The token stays in this tab: a cookie would go to every port of the host. */
import { API_PATH, type DashboardCallName, type PageAnswer, type PageRequest } from '../api/calls.ts';
import { useWindowValue } from './window-value.ts';

const STORED = 'synod-token';
const CHANGED = 'signinchange';
/** Longer than a member waits for its cluster. */
export const CALL_TIMEOUT_MS = 15_000;

let needsSignIn = false;
const storedToken = (): string => sessionStorage.getItem(STORED) ?? '';

export class CallProblem extends Error {
  /** 0: the member did not answer. */
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

export function problemOf(error: unknown): CallProblem {
  return error instanceof CallProblem ? error : new CallProblem(0, 'The member does not answer.');
}

export async function post(
  name: DashboardCallName | 'watch' | `transfer?${string}`,
  body: string | Blob,
  signal: AbortSignal | null,
): Promise<Response> {
  const token = storedToken();
  const type = typeof body === 'string' ? 'application/json' : 'application/octet-stream';
  const headers = { 'content-type': type, 'synod-token': token };
  const response = await fetch(API_PATH + name, { method: 'POST', headers, body, signal });
  if (response.ok) return response;
  // A late answer must not end a newer sign-in.
  if (response.status === 401 && token === storedToken()) setToken(undefined);
  // Anything but plain text is a proxy's page.
  const isOurs = response.headers.get('content-type')?.startsWith('text/plain');
  throw isOurs ? new CallProblem(response.status, (await response.text()).trim()) : problemOf(undefined);
}

export async function call<Name extends DashboardCallName>(
  name: Name,
  request: PageRequest<Name>,
): Promise<PageAnswer<Name>> {
  return (await post(name, JSON.stringify(request), AbortSignal.timeout(CALL_TIMEOUT_MS))).json();
}

/** The browser saves the answer as a file. */
export function saveAnswer(path: string): void {
  Object.assign(document.createElement('a'), { href: API_PATH + path, download: '' }).click();
}

export function setToken(token: string | undefined): void {
  needsSignIn = token === undefined;
  sessionStorage.setItem(STORED, token ?? '');
  dispatchEvent(new Event(CHANGED));
}

const readNeedsSignIn = (): boolean => needsSignIn;

export function useNeedsSignIn(): boolean {
  return useWindowValue(CHANGED, readNeedsSignIn);
}
