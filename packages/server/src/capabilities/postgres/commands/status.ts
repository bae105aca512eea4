/** `synod postgres status` and `synod postgres hand-over`. */
import { alignedText } from '../../../terminal/process/help-layout.ts';
import type { OperatorAnswer, OperatorRequest, PostgresStatus } from '../proxy/operator-requests.ts';
import { checkFindings } from '../proxy/status-findings.ts';
import { connectAsOperator, type DatabaseUrlOption, databaseUrl } from './database-url.ts';

export async function showStatus(options: DatabaseUrlOption & { readonly json?: boolean }): Promise<void> {
  const status = await askMember(options, { kind: 'status' });
  process.stdout.write(options.json === true ? `${JSON.stringify(status)}\n` : statusText(status));
  if (status.members.some(({ role }) => role === 'upgrading'))
    throw new Error('no primary serves during the upgrade. "synod postgres upgrade" shows its progress');
  if (status.primary === undefined)
    throw new Error('no primary serves. A majority of the members must run and reach each other');
}

export async function handOver(to: string | undefined, options: DatabaseUrlOption): Promise<void> {
  process.stdout.write(`${await askMember(options, { kind: 'handOver', to })} is the primary.\n`);
}

export async function askMember<Request extends OperatorRequest>(
  options: DatabaseUrlOption,
  request: Request,
): Promise<OperatorAnswer<Request>> {
  const connection = await connectAsOperator(databaseUrl(options));
  connection.sendJson(request);
  return connection.nextJson<OperatorAnswer<Request>>().finally(() => connection.close());
}

function statusText({ primary, members, timeline, lsn }: PostgresStatus): string {
  const size = (bytes: number | undefined): string =>
    bytes === undefined ? '' : `${(bytes / 2 ** 20).toFixed(1)} MiB`;
  const rows = members.map(({ name, role, version = '', lagBytes, freeBytes, problem, misfit }) => [
    name,
    role,
    version,
    size(lagBytes),
    size(freeBytes),
    problem ?? (misfit === undefined ? '' : 'another member suits the databases better'),
  ]);
  const findings = checkFindings(members, primary).map(
    ({ severity, problem, remedy }) => `\n${severity}: ${problem}\n  ${remedy}\n`,
  );
  return `${alignedText([['MEMBER', 'ROLE', 'VERSION', 'LAG', 'FREE', 'PROBLEM'], ...rows])}\nA quorum has the WAL up to ${lsn}, on timeline ${timeline}.\n${findings.join('')}`;
}
