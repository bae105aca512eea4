/** Removes what the buckets' lifecycle rules call expired. Two members may sweep at once: every removal is conditional. */
import type { FileAccess } from '@synod/coordination/files/model/file-access.ts';
import { ignoreRefusal } from '@synod/coordination/files/model/file-refusal.ts';
import { sleep } from '@synod/runtime/time/waiting.ts';
import type { DoorHost } from '../../api/door-api.ts';
import { ATTRIBUTE } from '../../exchange/attribute-names.ts';
import { parseXml } from '../../exchange/xml-reader.ts';
import { allUploads } from '../wire/all-uploads.ts';
import { expiryOf, hasUploadExpired, type PlacedVersion, readLifecycleRules } from './lifecycle-rules.ts';

const SWEEP_INTERVAL_MS = 60 * 60 * 1000;
/** Small pages with pauses between them let clients go first. */
const PAGE_VERSIONS = 250;
const PAGE_PAUSE_MS = 20;

type SweepHost = Omit<DoorHost<unknown>, 'member'>;

export class LifecycleSweeps {
  private readonly host: SweepHost;
  /** The buckets that wait for a sweep. */
  private readonly waiting = new Set<string>();
  private isSweeping = false;

  constructor(host: SweepHost) {
    this.host = host;
  }

  /** The leader sweeps all buckets regularly. */
  start(): void {
    this.host.tasks.every('look for buckets with lifecycle rules', SWEEP_INTERVAL_MS, () => this.sweepAll());
  }

  sweepSoon(bucket: string): void {
    this.waiting.add(bucket);
    if (!this.isSweeping) void this.sweepWaiting();
  }

  private async sweepAll(): Promise<void> {
    if (!(await this.host.isLeader())) return;
    for (const { name, attributes } of await this.host.files.ask('buckets', {}))
      if (ATTRIBUTE.lifecycle in attributes) this.sweepSoon(name);
  }

  private async sweepWaiting(): Promise<void> {
    this.isSweeping = true;
    for (const bucket of this.waiting) {
      this.waiting.delete(bucket);
      await this.host
        .passedMs()
        .then((passedMs) => sweepBucket(this.host.files, bucket, passedMs))
        .catch((error) => this.failed(error));
    }
    this.isSweeping = false;
  }

  private failed(error: unknown): void {
    this.host.log.warn('could not apply lifecycle rules; the next sweep is within an hour', {
      error: String(error),
    });
  }
}

/** Ends early if the bucket's rules change. */
export async function sweepBucket(files: FileAccess, bucket: string, nowMs: number): Promise<void> {
  const currentText = async (): Promise<string | undefined> =>
    (await files.ask('bucket', { bucket })).attributes[ATTRIBUTE.lifecycle];
  const text = await currentText();
  const rules = text === undefined ? [] : readLifecycleRules(parseXml(text));
  if (rules.length === 0) return;
  for await (const upload of allUploads(files, { bucket, prefix: '' }))
    if (rules.some((rule) => hasUploadExpired(rule, upload, nowMs)))
      // An upload that has ended meanwhile must not end the sweep.
      await files
        .change('abortUpload', { bucket, key: upload.key, uploadId: upload.uploadId })
        .catch(ignoreRefusal);
  for await (const page of placedVersions(files, bucket)) {
    const expired = page.flatMap((placed) =>
      rules.flatMap((rule) => expiryOf(rule, placed, nowMs) ?? []).slice(0, 1),
    );
    if ((await currentText()) !== text) return;
    if (expired.length > 0) await files.change('remove', { bucket, files: expired });
    await sleep(PAGE_PAUSE_MS);
  }
}

/** The last version of a page is held back until the next page shows whether its key has an older one. */
async function* placedVersions(files: FileAccess, bucket: string): AsyncGenerator<PlacedVersion[]> {
  let last: PlacedVersion | undefined;
  for (let isTruncated = true; isTruncated; ) {
    const page = await files.ask('versions', {
      bucket,
      prefix: '',
      limit: PAGE_VERSIONS,
      after: last?.version.key,
      afterVersionId: last?.version.file.versionId,
    });
    const placed: PlacedVersion[] = [];
    for (const version of page.entries.filter((entry) => entry.kind !== 'prefix')) {
      const newer = last?.version.key === version.key ? last : undefined;
      if (last !== undefined) placed.push({ ...last, isOldest: newer === undefined });
      last = {
        version,
        newerCount: newer === undefined ? 0 : newer.newerCount + 1,
        replacedMs: newer?.version.file.namedMs ?? Number.POSITIVE_INFINITY,
        isOldest: true,
      };
    }
    isTruncated = page.isTruncated;
    yield isTruncated || last === undefined ? placed : [...placed, last];
  }
}
