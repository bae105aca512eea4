/** Installs PostgreSQL and the system's tools without which tests and faults are skipped. Stages of CI begin with it. */

import { installTwoPostgres } from '../../packages/lab/harness/postgres-releases.ts';
import { installTools } from '../../packages/lab/nemesis/cluster/abilities.ts';
import { installBundle } from '../../packages/server/src/capabilities/postgres/commands/install.ts';

installTools();
await installBundle();
if (process.argv.includes('--two-postgres')) installTwoPostgres();
