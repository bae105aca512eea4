/** `node --import` of this file lets the tap acknowledge only what it thinks is awaited. A wrong guess then hangs. */
import { editSources, limit } from '../../crash-images/source-edits.ts';

editSources([limit('postgres/limits.ts', 'ACKNOWLEDGE_MS', 3_600_000)]);
