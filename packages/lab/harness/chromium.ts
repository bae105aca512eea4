/** Debian's Chromium for tests of pages. It reaches only this machine. */
import { existsSync } from 'node:fs';
import type { Browser, Page } from 'playwright-core';
import { installDebianPackages } from './install.ts';

const DEBIAN_CHROMIUM = '/usr/bin/chromium';

const LOOPBACK_ONLY = [
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-domain-reliability',
  '--disable-sync',
  '--no-pings',
  '--no-proxy-server',
];

/** Returns the browser's path. `SYNOD_CHROMIUM` names another program. */
export function installChromium(): string {
  const chosen = process.env['SYNOD_CHROMIUM'];
  if (chosen === undefined) installDebianPackages([[existsSync(DEBIAN_CHROMIUM), 'chromium']]);
  return chosen ?? DEBIAN_CHROMIUM;
}

/** @param home has the browser's CAs in `.pki/nssdb`. With it, names below `.test` lead to the machine's /etc/hosts. */
export async function launchChromium(home?: string): Promise<Browser> {
  // Playwright is large, and the list of suites imports this file.
  const { chromium } = await import('playwright-core');
  const hosts = ['127.0.0.1', 'localhost', ...(home === undefined ? [] : ['*.test'])];
  return chromium.launch({
    executablePath: installChromium(),
    args: [
      ...LOOPBACK_ONLY,
      `--host-resolver-rules=MAP * ~NOTFOUND, ${hosts.map((host) => `EXCLUDE ${host}`).join(', ')}`,
    ],
    ...(home !== undefined && { env: { HOME: home } }),
  });
}

/** A list that grows by the page's uncaught errors, violations of its content security policy, and requests to other machines. */
export function collectProblems(page: Page): string[] {
  const problems: string[] = [];
  page.on('pageerror', (error) => problems.push(error.stack ?? error.message));
  page.on('console', (message) => {
    if (/Content.Security.Policy|Trusted(HTML|Script)/i.test(message.text())) problems.push(message.text());
  });
  page.on('request', (request) => {
    const { hostname } = new URL(request.url());
    if (!['', '127.0.0.1', 'localhost'].includes(hostname)) problems.push(`request to ${request.url()}`);
  });
  return problems;
}
