/** The settings of the dashboard. */

import { refuse } from '../../base/flags/config-problem.ts';
import type { GivenValue } from '../../base/flags/flag-table.ts';
import { listOf } from '../../base/flags/flag-values.ts';
import type { DashboardAction, DashboardSettings } from '../../host/member-config.ts';
import type { Values } from './values.ts';

export function dashboardSettings(values: Values, listenUrls: readonly string[]): DashboardSettings {
  return {
    listenUrls,
    hosts: hostsOf(values.of('dashboard-hosts')),
    allowed: actionsOf(values.of('dashboard-allow')),
  };
}

function hostsOf(given: GivenValue): string[] {
  return wordsOf(given).map((host) =>
    /^[\w.-]+$/.test(host)
      ? host
      : refuse(`${given.origin} must have host names without scheme, port or * (it has ${host})`),
  );
}

function actionsOf(given: GivenValue): DashboardAction[] {
  return wordsOf(given).map((word) =>
    word === 'edit' || word === 'backup'
      ? word
      : refuse(`${given.origin} can have edit and backup (it has ${word})`),
  );
}

function wordsOf(given: GivenValue): string[] {
  return listOf(given)
    .map((word) => word.trim().toLowerCase())
    .filter((word) => word !== '');
}
