/** The password of the role `postgres` in the cluster of `synod dev`. It is random, since other users can reach the ports. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

export function devPasswordFile(dataDirectory: string): string {
  return join(dataDirectory, 'postgres-password');
}

/** Has the members' HOST:PORT, separated by commas, for commands that are given no URL. */
export function devHostsFile(dataDirectory: string): string {
  return join(dataDirectory, 'postgres-hosts');
}

export function devDatabaseUrl(endpoint: string, dataDirectory: string): string {
  const password = readFileSync(devPasswordFile(dataDirectory), 'utf8').trim();
  return `postgresql://postgres:${encodeURIComponent(password)}@${endpoint}/postgres`;
}
