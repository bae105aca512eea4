/** Reads a bucket's NotificationConfiguration. */
import { EVENT_NAMES, type EventRule } from '@synod/coordination/files/model/bucket-events.ts';
import { EVENT_RULES_MAX } from '@synod/coordination/files/model/limits.ts';
import type { XmlElement } from '../../exchange/xml-element.ts';
import { refuseXml } from '../../exchange/xml-reader.ts';
import type { XmlFields } from '../../exchange/xml-writer.ts';
import { notImplemented, S3Error } from '../wire/s3-error.ts';

const ARNS: Readonly<Record<string, RegExp>> = {
  Queue: /^arn:[\w-]{1,20}:sqs:[!-~]{1,300}$/,
  Topic: /^arn:[\w-]{1,20}:sns:[!-~]{1,300}$/,
};
const ID_LENGTH_MAX = 255;

/** @returns the rules, and the configuration as it is read back */
export function readEventRules({ elements }: XmlElement): { rules: EventRule[]; fields: XmlFields } {
  if (elements.length > EVENT_RULES_MAX) refuseXml(`it has more than ${EVENT_RULES_MAX} rules`);
  const fields: Record<string, XmlFields[]> = {};
  const rules = elements.map((element, at): EventRule => {
    const kind = element.name.replace(/Configuration$/, '');
    if (!Object.hasOwn(ARNS, kind) || kind === element.name)
      throw notImplemented(`${element.name}. Use a QueueConfiguration or a TopicConfiguration`);
    requireOnly(element, ['Id', kind, 'Event', 'Filter']);
    const id = element.textOf('Id')?.trim() || `rule-${at + 1}`;
    if (id.length > ID_LENGTH_MAX) refuseXml(`an Id has at most ${ID_LENGTH_MAX} characters`);
    const target = element.textOf(kind)?.trim() ?? '';
    if (!ARNS[kind]?.test(target))
      throw new S3Error(
        'InvalidArgument',
        `The rule ${id} needs the ARN of a ${kind.toLowerCase()} as its ${kind}.`,
      );
    const events = element.all('Event').map(({ text }) => text.trim());
    if (events.length === 0) refuseXml(`the rule ${id} needs an Event`);
    const filters = readFilters(element);
    const FilterRule = [...filters].map(([Name, Value]) => ({ Name, Value }));
    const Filter = filters.size === 0 ? undefined : { S3Key: { FilterRule } };
    fields[element.name] = [
      ...(fields[element.name] ?? []),
      { Id: id, [kind]: target, Event: events, Filter },
    ];
    const [prefix = '', suffix = ''] = [filters.get('Prefix'), filters.get('Suffix')];
    return { id, target, names: [...new Set(events.flatMap(namesOf))], prefix, suffix };
  });
  if (new Set(rules.map(({ id }) => id)).size < rules.length)
    throw new S3Error('InvalidArgument', 'Two rules have the same Id.');
  return { rules, fields };
}

function namesOf(event: string): EventRule['names'] {
  const names = EVENT_NAMES.filter((name) =>
    [name, name.replace(/:.*/, ':*')].some((one) => event === `s3:${one}`),
  );
  if (names.length > 0) return names;
  throw new S3Error(
    'InvalidArgument',
    `Synod does not send the event ${event}. It sends s3:ObjectCreated:* and s3:ObjectRemoved:*, also for lifecycle rules.`,
  );
}

function readFilters(rule: XmlElement): Map<string, string> {
  const filters = new Map<string, string>();
  const keys = rule.all('Filter').flatMap((filter) => requireOnly(filter, ['S3Key']));
  for (const filter of keys.flatMap((key) => requireOnly(key, ['FilterRule']))) {
    const given = filter.textOf('Name')?.trim().toLowerCase();
    const name = ['Prefix', 'Suffix'].find((one) => one.toLowerCase() === given);
    if (name === undefined || filters.has(name))
      throw new S3Error(
        'InvalidArgument',
        'A Filter has at most one prefix and one suffix, and no other FilterRule.',
      );
    filters.set(name, filter.textOf('Value') ?? refuseXml('a FilterRule needs a Value'));
  }
  return filters;
}

/** A misspelt filter must not let all events through. @returns the children */
function requireOnly(parent: XmlElement, names: readonly string[]): XmlElement[] {
  const other = parent.elements.find(
    ({ name, namespace }) => !names.includes(name) || namespace !== parent.namespace,
  );
  return other === undefined
    ? parent.elements
    : refuseXml(`${parent.name} has ${other.name}, and may have only ${names.join(', ')}`);
}
