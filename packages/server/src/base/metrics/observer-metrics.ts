/** The metrics of the observers' tree. None has a label for each observer, because there may be thousands. */
import type { CoordinationMember } from '@synod/coordination';
import type { MetricFamilies } from './families.ts';

export function addObserverMetrics(
  metrics: MetricFamilies,
  { replica, observers }: CoordinationMember,
): void {
  metrics.gauges('synod_observer_children', 'The observers that this member or observer feeds.', () => [
    [{}, replica.children.length],
  ]);
  metrics.gauges('synod_observer_level', 'At an observer: its level. 1: a member feeds it.', () => {
    const { source } = replica.status();
    return source === undefined ? [] : [[{}, source.path.length]];
  });
  metrics.gauges('synod_observers', 'At the leader: the enrolled observers, by state.', () => {
    const { registrar, roster } = observers!;
    if (registrar === undefined) return [];
    const present = roster.size - registrar.absent.length;
    return [
      [{ state: 'present' }, present],
      [{ state: 'absent' }, roster.size - present],
    ];
  });
}
