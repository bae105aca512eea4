/** The flags of Consul's HTTP API and DNS. */

import { refuse } from '../../base/flags/config-problem.ts';
import { type FlagReader, flag } from '../../base/flags/flag-table.ts';
import { booleanOf, countOf, listOf, optionalUrlsOf } from '../../base/flags/flag-values.ts';
import type { Configured } from '../../host/contract/capability.ts';
import { TargetRules } from './checks/target-rules.ts';
import type { ConsulHttpSettings, ConsulSettings } from './consul.ts';
import { DNS_FLAGS, dnsSettings } from './dns/dns-flags.ts';

export const CONSUL_FLAGS = {
  'listen-consul-urls': flag({
    kind: 'urls',
    scope: 'remembered',
    help: 'addresses to listen on for Consul’s clients; empty: none',
  }),
  'consul-datacenter': flag({
    kind: 'string',
    default: 'dc1',
    scope: 'cluster',
    mustMatch: true,
    help: 'the datacenter that Consul’s clients are told',
  }),
  'consul-kv-prefix': flag({
    kind: 'string',
    scope: 'cluster',
    mustMatch: true,
    help: 'keep the keys of Consul’s clients below this prefix; empty: all protocols share all keys',
  }),
  'consul-kv-max-value-size': flag({
    kind: 'size',
    default: '524288',
    scope: 'cluster',
    help: 'maximum size in bytes of a value or a transaction of Consul’s clients; above --max-request-bytes, raise that too',
  }),
  'consul-node-meta': flag({
    kind: 'list',
    scope: 'remembered',
    help: 'metadata of this member’s node for Consul’s clients, such as rack=7',
  }),
  'consul-client-nodes': flag({
    kind: 'boolean',
    default: 'true',
    scope: 'cluster',
    help: 'give Consul’s clients on other machines nodes of their own, which outlive this member',
  }),
  'consul-check-targets': flag({
    kind: 'list',
    default: 'network',
    scope: 'cluster',
    help: 'addresses and ranges that health checks may connect to; network: all but loopback, link-local and metadata addresses',
  }),
  'consul-script-checks': flag({
    kind: 'boolean',
    default: 'false',
    scope: 'cluster',
    help: 'let everybody who may register a service run programs on this machine as health checks',
  }),
  ...DNS_FLAGS,
};

type Values = FlagReader<typeof CONSUL_FLAGS>;

export function configureConsul(values: Values): Configured<ConsulSettings> {
  const urls = optionalUrlsOf(values.of('listen-consul-urls'));
  const dns = dnsSettings(values, values.of('consul-datacenter').text);
  const http = urls.length === 0 ? undefined : httpSettings(values, urls);
  return { settings: (http ?? dns) && { http, dns }, urls };
}

export function defaultHttpSettings(): ConsulHttpSettings {
  return httpSettings({ of: (name) => ({ text: CONSUL_FLAGS[name].default, origin: name }) }, []);
}

function httpSettings(values: Values, listenUrls: readonly string[]): ConsulHttpSettings {
  const { text: datacenter, origin } = values.of('consul-datacenter');
  if (!/^[\w-]+$/.test(datacenter))
    refuse(
      `${origin} must have only letters, digits, - and _ (it is ${datacenter}): it is part of DNS names`,
    );
  return {
    listenUrls,
    datacenter,
    kvPrefix: values.of('consul-kv-prefix').text,
    valueBytesMax: countOf(values.of('consul-kv-max-value-size'), 1),
    nodeMeta: nodeMeta(values),
    hasNodesForClients: booleanOf(values.of('consul-client-nodes')),
    checkTargets: checkTargets(values),
    allowsScriptChecks: booleanOf(values.of('consul-script-checks')),
  };
}

function nodeMeta(values: Values): ConsulHttpSettings['nodeMeta'] {
  const given = values.of('consul-node-meta');
  return listOf(given)
    .filter((pair) => pair !== '')
    .map((pair) => {
      const [, name, value] = /^([\w-]{1,128})=(.{0,512})$/.exec(pair) ?? [];
      if (name === undefined) refuse(`${given.origin} must have pairs such as rack=7 (it has ${pair})`);
      return { name: name!, value: value! };
    });
}

function checkTargets(values: Values): readonly string[] {
  const given = values.of('consul-check-targets');
  const targets = listOf(given).filter((target) => target !== '');
  try {
    new TargetRules(targets);
  } catch (error) {
    refuse(`${given.origin}: ${(error as Error).message}`);
  }
  return targets;
}
