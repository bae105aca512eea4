/** The settings of Consul's protocol. */
import { TargetRules } from '../capabilities/consul/checks/target-rules.ts';
import { refuse } from './config-problem.ts';
import { booleanOf, listOf, type Values } from './flag-values.ts';
import type { MemberConfig } from './member-config.ts';

export function consulSettings(
  values: Values,
  listenUrls: readonly string[],
): NonNullable<MemberConfig['consul']> {
  const { text: datacenter, origin } = values.of('consul-datacenter');
  if (!/^[\w-]+$/.test(datacenter))
    refuse(
      `${origin} must have only letters, digits, - and _ (it is ${datacenter}): it is part of DNS names`,
    );
  return {
    listenUrls,
    datacenter,
    kvPrefix: values.of('consul-kv-prefix').text,
    nodeMeta: nodeMeta(values),
    hasNodesForClients: booleanOf(values.of('consul-client-nodes')),
    checkTargets: checkTargets(values),
    allowsScriptChecks: booleanOf(values.of('consul-script-checks')),
  };
}

function nodeMeta(values: Values): NonNullable<MemberConfig['consul']>['nodeMeta'] {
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
