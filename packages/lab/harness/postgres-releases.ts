/** Two major versions of PostgreSQL, for the tests of `synod postgres upgrade`. */
import { delimiter } from 'node:path';
import { installFromConda } from './install.ts';

const MAJORS = [15, 18];
/** Not in the clone, which PostgreSQL's user may be unable to reach. */
const programsOf = (major: number): string => `/var/cache/synod/conda-postgres-${major}/bin`;

/** For `SYNOD_POSTGRES_BIN`. */
export const TWO_POSTGRES = MAJORS.map(programsOf).join(delimiter);

export function installTwoPostgres(): void {
  for (const major of MAJORS) installFromConda(`${programsOf(major)}/postgres`, [`postgresql=${major}`]);
}
