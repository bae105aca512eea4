/** Which settings a managed cluster replicates: most flags of `synod start`, the capabilities that are on, and those for certificates and autopilot. */

import { isIP } from 'node:net';
import { isAbsolute } from 'node:path';
import type { AutopilotSettings } from '@synod/coordination/control/managed/autopilot.ts';
import type { LiveSetting } from '@synod/coordination/control/managed/rolling-settings.ts';
import type { ClusterSettings } from '@synod/coordination/setup/setup-module.ts';
import { refuse } from '../../base/flags/config-problem.ts';
import { type FlagKind, flag, type GivenValue } from '../../base/flags/flag-table.ts';
import { booleanOf, durationMsOf, invalid, listOf, wholeNumberOf } from '../../base/flags/flag-values.ts';
import { plainValue } from '../../base/flags/plain-spelling.ts';
import type { Warn } from '../../base/values/numbers.ts';
import type { Capability } from '../../host/contract/capability.ts';
import { closestWord } from '../config/closest-word.ts';
import { type FlagName, flagsWith, plainSpelling, type StartFlag, scopeOf } from '../config/flags.ts';
import {
  AUTHORITY_WARNING_MS,
  CERTIFICATE_LIFETIME_MS_MIN,
  DEAD_AFTER_MS_MIN,
  VOTERS_MAX,
} from './limits.ts';

const CERTIFICATE_SETTINGS = {
  'certificate-lifetime': flag({
    kind: 'duration',
    default: '720h',
    scope: 'cluster',
    help: 'how long a member’s certificate lasts; it is renewed after half',
  }),
  'certificate-hosts': flag({
    kind: 'list',
    scope: 'cluster',
    help: 'further names and addresses in the certificates, such as a load balancer’s',
  }),
};

export const AUTOPILOT_SETTINGS = {
  voters: flag({
    kind: 'count',
    scope: 'cluster',
    help: 'how many members vote; further ones become spares (default: all vote)',
  }),
  autopilot: flag({
    kind: 'boolean',
    default: 'true',
    scope: 'cluster',
    help: 'let spares take the places of dead voters (default: true)',
  }),
  'autopilot-dead-after': flag({
    kind: 'duration',
    default: '5m',
    scope: 'cluster',
    help: 'a member that is silent for this long is dead (default: 5m)',
  }),
};

export const LIVE_SETTINGS = { ...CERTIFICATE_SETTINGS, ...AUTOPILOT_SETTINGS } satisfies Record<
  LiveSetting,
  unknown
>;

const READERS: Partial<Record<FlagKind, (given: GivenValue) => unknown>> = {
  boolean: booleanOf,
  count: wholeNumberOf,
};

export function settingNames(offered: readonly Capability[]): string[] {
  const known = flagsWith(offered);
  const shared = Object.keys(known).filter((name) => scopeOf(known, name) === 'cluster');
  return [...Object.keys(LIVE_SETTINGS), ...shared];
}

/** The settings of a new cluster. Without compaction, history would fill the store. */
export function firstSettings(offered: readonly Capability[]): ClusterSettings {
  const on = offered.filter(({ managed }) => managed?.isOnByDefault);
  return { with: on.map(({ name }) => name).join(), 'auto-compaction-retention': '24h' };
}

/** The spelling in which a setting is stored. */
export function storedSpelling(
  offered: readonly Capability[],
  name: string,
  text: string,
  warn?: Warn,
): string {
  return plainSpelling({ ...flagsWith(offered), ...LIVE_SETTINGS }, name, text, warn);
}

/** Checks the name, and what a member's own configuration would not. @returns the text to store @throws ConfigFailure */
export function checkSetting(offered: readonly Capability[], name: string, text: string): string {
  const [known, names] = [flagsWith(offered), settingNames(offered)];
  if (name === 'with') refuse('capabilities are switched with `synod enable` and `synod disable`');
  const scope = scopeOf(known, name);
  if (scope === 'reserved') refuse(`a managed cluster takes care of ${name} itself`);
  if (scope === 'member' || scope === 'remembered')
    refuse(`${name} belongs to one member: start that member with --${name}`);
  if (!names.includes(name)) {
    const close = closestWord(name, names);
    refuse(
      `there is no setting ${JSON.stringify(name)}. ${close === undefined ? 'See `synod start --help`.' : `Did you mean ${close}?`}`,
    );
  }
  const declared: StartFlag | undefined = known[name as FlagName];
  if (declared?.status === 'works' && text !== '') {
    if (declared.isPathUnless?.test(text) === false && !isAbsolute(text))
      invalid({ text, origin: name }, 'all members use it, so the path must be absolute');
    // A member reads some flags only together with others.
    const value = plainValue(declared, { text, origin: name });
    READERS[declared.kind]?.(value);
  }
  certificateSettings({ [name]: text });
  autopilotSettings({ [name]: text });
  return storedSpelling(offered, name, text);
}

function liveSetting(settings: ClusterSettings, name: keyof typeof LIVE_SETTINGS): GivenValue {
  return { text: settings[name] || LIVE_SETTINGS[name].default, origin: name };
}

/** @throws ConfigFailure */
export function autopilotSettings(settings: ClusterSettings): AutopilotSettings {
  const [count, silence] = [liveSetting(settings, 'voters'), liveSetting(settings, 'autopilot-dead-after')];
  const voters = count.text === '' ? undefined : wholeNumberOf(count);
  if (voters !== undefined && (voters < 1 || voters > VOTERS_MAX))
    invalid(count, `it must be from 1 to ${VOTERS_MAX}. Most clusters need 3 or 5`);
  const deadAfterMs = durationMsOf(silence);
  if (deadAfterMs < DEAD_AFTER_MS_MIN)
    invalid(silence, 'it must be at least 5s, and should be longer than a reboot');
  return { isOn: booleanOf(liveSetting(settings, 'autopilot')), voters, deadAfterMs };
}

/** @throws ConfigFailure */
export function certificateSettings(settings: ClusterSettings): { lifetimeMs: number; hosts: string[] } {
  const given = (name: keyof typeof CERTIFICATE_SETTINGS) => liveSetting(settings, name);
  const lifetimeMs = durationMsOf(given('certificate-lifetime'));
  if (lifetimeMs < CERTIFICATE_LIFETIME_MS_MIN || lifetimeMs > AUTHORITY_WARNING_MS)
    invalid(given('certificate-lifetime'), 'it must be from 10s to 8760h');
  const hosts = listOf(given('certificate-hosts'))
    .map((host) => host.trim())
    .filter((host) => host !== '');
  if (!hosts.every((host) => isHost(host.replace(/^\*\./, ''))))
    invalid(given('certificate-hosts'), 'it must list host names or IP addresses, without scheme and port');
  return { lifetimeMs, hosts };
}

export function isHost(text: string): boolean {
  return isIP(text) === 0 ? /^([\w-]+\.)*[\w-]*[a-z][\w-]*$/i.test(text) : !text.includes('%');
}

export function capabilitiesIn(offered: readonly Capability[], settings: ClusterSettings): Capability[] {
  const names = settings['with']?.split(',') ?? [];
  return offered.filter(({ name }) => names.includes(name));
}

/** @throws ConfigFailure */
export function switched(
  offered: readonly Capability[],
  settings: ClusterSettings,
  names: readonly string[],
  isOn: boolean,
): ClusterSettings {
  const known = offered.map(({ name }) => name);
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined)
    refuse(`there is no capability ${JSON.stringify(unknown)}. There are ${known.join(', ')}`);
  const before = capabilitiesIn(offered, settings);
  const after = offered.filter((one) => (names.includes(one.name) ? isOn : before.includes(one)));
  const kept = before.find((one) => !after.includes(one) && one.managed?.isPermanent);
  if (kept !== undefined)
    refuse(
      `${kept.name} cannot be switched off, because its data would be missing from backups and new members`,
    );
  return { ...settings, with: after.map(({ name }) => name).join() };
}
