/** Warns of buffers that cannot fit beside the member. The system gives them memory only as they fill, so the kill would come much later. */
import { bytesText } from '@synod/dashboard/text/quantities.ts';
import { type HealthFinding, warning } from '../../../host/health.ts';
import type { ServerParameters } from './settings.ts';

/** An empty member with a worker, and PostgreSQL's processes or a backup. */
const OTHERS_BYTES_MIN = 384 * 2 ** 20;
/** A number without a unit counts pages. */
const UNIT_BYTES: Readonly<Record<string, number>> = {
  '': 8192,
  B: 1,
  kB: 2 ** 10,
  MB: 2 ** 20,
  GB: 2 ** 30,
  TB: 2 ** 40,
};

/** @param memoryBytes of the container, or else of the machine */
export function bufferFindings(parameters: ServerParameters, memoryBytes: number): HealthFinding[] {
  const [, count, unit = ''] = /^\s*([\d.]+)\s*(\w*)\s*$/.exec(parameters['shared_buffers'] ?? '') ?? [];
  const bytes = Number(count) * (UNIT_BYTES[unit] ?? 0);
  const fittingBytes = Math.max(memoryBytes / 4, memoryBytes - OTHERS_BYTES_MIN);
  if (!(bytes > fittingBytes)) return [];
  return [
    warning(
      `PostgreSQL's shared_buffers of ${bytesText(bytes)} do not fit beside the member into its memory of ${bytesText(memoryBytes)}. The system kills the member or PostgreSQL when the buffers fill.`,
      `Give the container or machine more memory, or set shared_buffers=${Math.floor(memoryBytes / 4 / 2 ** 20)}MB in \`--postgres-settings\`.`,
    ),
  ];
}
