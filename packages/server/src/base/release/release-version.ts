/** The version of this release of Synod. */
import { readFileSync } from 'node:fs';

export function releaseVersion(): string {
  const manifest = readFileSync(new URL('../../../package.json', import.meta.url), 'utf8');
  return (JSON.parse(manifest) as { version: string }).version;
}

/** How to show the release that another member reports. Every release before 0.8.0 reports 0.1.0. */
export function releaseName(reported: string): string {
  return reported === '0.1.0' ? 'pre-0.8' : reported;
}
