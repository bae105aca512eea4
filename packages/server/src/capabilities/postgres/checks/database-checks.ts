/** Asks a member's running PostgreSQL how well it can serve the user's databases. */
import type { PostgresReport } from '../roles/peers.ts';
import type { RoleParts } from '../roles/role-parts.ts';
import { BEYOND_MAX_CONNECTIONS, type ServerProcess } from '../server/server-process.ts';

const LOOK_MS = 5_000;

export class DatabaseChecks {
  /** Why another voter would serve the databases better. */
  misfit: string | undefined;
  private readonly parts: RoleParts;
  private transactionIdAge: number | undefined;
  private dueAtMs = 0;

  constructor(parts: RoleParts) {
    this.parts = parts;
  }

  /** Call it regularly. It never throws or waits. */
  watch(server: ServerProcess, role: 'standby' | 'primary'): void {
    if (performance.now() < this.dueAtMs) return;
    this.dueAtMs = performance.now() + LOOK_MS;
    server
      .withConnection(async (connection) => {
        this.transactionIdAge = Number(
          await connection.value('select max(age(datfrozenxid)) from pg_database'),
        );
      }, BEYOND_MAX_CONNECTIONS)
      .catch(({ message }: Error) => this.parts.log.debug(`could not check the ${role}: ${message}`));
  }

  report(): Pick<PostgresReport, 'misfit' | 'transactionIdAge'> {
    return { misfit: this.misfit, transactionIdAge: this.transactionIdAge };
  }
}
