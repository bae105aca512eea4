/** The metrics of the file store's core, from the keeper's last report. */
import type { DiskView } from '@synod/coordination/files/blobs/disk-watch.ts';
import { blobsBelow, countCopies } from '@synod/coordination/files/blobs/store-health.ts';
import type { MetricFamilies } from '@synod/runtime/metrics/families.ts';
import type { KeeperReport } from './core-calls.ts';

const COUNTERS = {
  written: ['synod_files_written_bytes_total', 'Bytes of files that clients wrote through this member.'],
  read: ['synod_files_read_bytes_total', 'Bytes of files that clients read through this member.'],
  copied: ['synod_files_copied_bytes_total', 'Bytes that this member fetched to repair or move blobs.'],
  scrubbed: ['synod_files_scrubbed_bytes_total', 'Bytes that the scrub has checked on this member.'],
  damaged: ['synod_files_damaged_blobs_total', 'Copies on this member that were found missing or bad.'],
  collected: ['synod_files_collected_blobs_total', 'Blobs that this member has cleared away as garbage.'],
  gaveWay: [
    'synod_files_trash_given_up_bytes_total',
    'Bytes of trash that this member gave up early, for new writes.',
  ],
} as const;

export function addStoreMetrics(
  metrics: MetricFamilies,
  member: string,
  report: () => KeeperReport | undefined,
): void {
  for (const [kind, [name, help]] of Object.entries(COUNTERS))
    metrics.counter(name, help, () => report()?.totals[kind as keyof typeof COUNTERS] ?? 0);
  // The gauges have no value before the first report, since 0 would raise or hide alerts.
  const counts = () => {
    const view = report()?.view;
    return view === undefined
      ? []
      : countCopies(
          view,
          view.disks.filter(({ isReachable }) => isReachable),
        );
  };
  const own = (read: (disk: DiskView) => number) =>
    (report()?.view.disks ?? [])
      .filter((disk) => disk.member === member)
      .map((disk) => [{}, read(disk)] as const);
  metrics.gauges('synod_files_blobs', 'Blobs of the cluster, by their copies on members that answer.', () =>
    counts().map(({ copies, blobs }) => [{ copies: String(copies) }, blobs]),
  );
  metrics.gauges(
    'synod_files_degraded_blobs',
    'Blobs of the cluster with fewer such copies than wanted.',
    () => own(() => blobsBelow(counts(), report()?.view.copiesWanted ?? 0)),
  );
  metrics.gauges('synod_files_held_bytes', 'Bytes of the blobs on this member.', () =>
    own((disk) => disk.heldBytes),
  );
  metrics.gauges('synod_files_free_bytes', 'Bytes that blobs may still take on this member.', () =>
    own((disk) => disk.freeBytes),
  );
}
