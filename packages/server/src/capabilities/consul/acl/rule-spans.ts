/**
 * Turns the rules of policies into permissions of roles. Among rules, the most specific one decides, and it may deny. Permissions only
 * add up. So the keys are cut at the bounds of all rules, and each piece gets what its deciding rule says.
 */
import { ALL_AFTER, type Key, type KeySpan, key, keyOfName, type Permission } from '@synod/coordination';
import { endOf, type KvNames } from '../kv/kv-names.ts';
import type { PolicyRule } from './policy-rules.ts';

interface RuleSpan {
  readonly rule: PolicyRule;
  readonly from: Key;
  /** Exclusive. */
  readonly to: Key;
}

/** How much each level permits, and which one wins among rules for the same name. */
const REACH = { deny: 0, read: 1, write: 2 } as const;
const PRECEDENCE = { read: 0, write: 1, deny: 2 } as const;

/** Sorted, and without overlaps. @throws ConsulError if a rule names a key that cannot exist */
export function permissionsOf(rules: readonly PolicyRule[], names: KvNames): readonly Permission[] {
  const spans = ranked(rules, names);
  return boundsOf(spans).flatMap((from, at, bounds): Permission[] => {
    const level = decidingRule(spans, from)?.level ?? 'deny';
    const next = bounds[at + 1] ?? ALL_AFTER;
    const span = { from, to: next === `${from}\0` ? undefined : next };
    return level === 'deny' ? [] : [{ access: level === 'write' ? 'readWrite' : 'read', span }];
  });
}

/** A rule of one policy that takes away what another policy permits. Roles cannot express that. */
export function overruledRule(
  policies: readonly (readonly PolicyRule[])[],
  names: KvNames,
): PolicyRule | undefined {
  const each = policies.map((rules) => ranked(rules, names));
  const all = ranked(policies.flat(), names);
  for (const bound of boundsOf(all)) {
    const reachIn = (spans: readonly RuleSpan[]): number =>
      REACH[decidingRule(spans, bound)?.level ?? 'deny'];
    if (Math.max(...each.map(reachIn)) > reachIn(all)) return decidingRule(all, bound);
  }
  return undefined;
}

/** Exact names come first, and then prefixes from the longest. */
function ranked(rules: readonly PolicyRule[], names: KvNames): readonly RuleSpan[] {
  return rules
    .toSorted(
      (a, b) =>
        Number(a.isPrefix) - Number(b.isPrefix) ||
        b.name.length - a.name.length ||
        PRECEDENCE[b.level] - PRECEDENCE[a.level],
    )
    .flatMap((rule) => spansOf(rule, names).map(({ from, to = key(`${from}\0`) }) => ({ rule, from, to })));
}

function spansOf({ kind, name, isPrefix }: PolicyRule, names: KvNames): readonly KeySpan[] {
  if (kind !== 'key') {
    const from = keyOfName({ kind, name });
    return [{ from, to: isPrefix ? endOf(from) : undefined }];
  }
  if (isPrefix) return names.below(name);
  return name === '' ? [] : [{ from: names.keyOf(name), to: undefined }];
}

function boundsOf(spans: readonly RuleSpan[]): readonly Key[] {
  return [...new Set(spans.flatMap(({ from, to }) => (to === ALL_AFTER ? [from] : [from, to])))].sort();
}

function decidingRule(spans: readonly RuleSpan[], at: Key): PolicyRule | undefined {
  return spans.find(({ from, to }) => from <= at && (to === ALL_AFTER || at < to))?.rule;
}
