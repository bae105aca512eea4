/** The metrics of the observers' tree. None has a label for each observer, because there may be thousands. */
import type { CoordinationMember } from '@synod/coordination';
import type { MetricFamilies } from './families.ts';

export function addObserverMetrics(
  metrics: MetricFamilies,
  { replica, observers }: CoordinationMember,
): void {
  const gauge = (name: string, help: string, read: () => number): void =>
    metrics.gauges(name, help, () => [[{}, read()]]);
  gauge(
    'synod_observer_children',
    'The observers that this member or observer feeds.',
    () => replica.children.length,
  );
  metrics.gauges('synod_observers', 'At the leader: the enrolled observers, by state.', () => {
    const { registrar, roster } = observers!;
    if (registrar === undefined) return [];
    const present = roster.list().filter(({ id }) => registrar.isPresent(id)).length;
    return [
      [{ state: 'present' }, present],
      [{ state: 'absent' }, roster.size - present],
    ];
  });
  if (replica.status().source === undefined) return;
  gauge(
    'synod_observer_level',
    'The level of this observer. 1: a member feeds it.',
    () => replica.status().source!.path.length,
  );
  gauge(
    'synod_observer_lag_entries',
    'Committed entries that this observer knows of, and has not applied.',
    () => {
      const { commitIndex, appliedIndex } = replica.status();
      return commitIndex - appliedIndex;
    },
  );
}
