/**
 * Tells a primary that another member may have taken over. The gate holds answers, but an idle session asks nothing:
 * its client relies on an advisory lock, or on notifications, for as long as the connection lasts.
 */

import { QUORUM_CHECK_MS, QUORUM_WAIT_MS } from '@synod/coordination/postgres/limits.ts';
import { type Reign, stretched } from '@synod/coordination/postgres/reign/reign.ts';
import { isAlone } from '@synod/coordination/postgres/roles/role-ports.ts';
import { BEYOND_MAX_CONNECTIONS, type ServerProcess } from '../server/server-process.ts';
import type { RoleParts } from './role-parts.ts';

const END_LOCK_HOLDERS =
  "select pg_terminate_backend(pid) from pg_locks where locktype = 'advisory' and granted group by pid";

export class QuorumWatch {
  /** No quorum has confirmed the reign for as long as the others wait before they elect a leader. */
  isInDoubt = false;
  private readonly parts: RoleParts;
  private readonly server: ServerProcess;
  private readonly reign: Reign;
  private readonly timer = setInterval(() => this.check(), QUORUM_CHECK_MS).unref();
  /** Advances with each check, so a pause of this process does not count as the others' silence. */
  private clockMs = 0;
  /** When the last question that a quorum confirmed was asked. */
  private confirmedAtMs = 0;

  constructor(parts: RoleParts, server: ServerProcess, reign: Reign) {
    this.parts = parts;
    this.server = server;
    this.reign = reign;
  }

  get isCutOff(): boolean {
    return this.isInDoubt && this.clockMs - this.confirmedAtMs > QUORUM_WAIT_MS + this.electionTimeoutMs;
  }

  close(): void {
    clearInterval(this.timer);
  }

  private check(): void {
    this.clockMs += QUORUM_CHECK_MS;
    const askedAtMs = this.clockMs;
    this.reign.confirm((isConfirmed) => {
      if (isConfirmed) this.confirmedAtMs = Math.max(this.confirmedAtMs, askedAtMs);
    });
    const wasInDoubt = this.isInDoubt;
    // The others elect at once if their connections to the leader close.
    this.isInDoubt = this.isSilent || isAlone(this.parts);
    if (!this.isInDoubt || wasInDoubt) return;
    // Later locks are granted behind the gate.
    this.server
      .withConnection((connection) => connection.query(END_LOCK_HOLDERS), BEYOND_MAX_CONNECTIONS)
      .then(({ length }) => {
        if (length > 0)
          this.parts.log.warn(
            `no quorum confirms this primary: ended ${length} sessions with advisory locks`,
          );
      })
      .catch(({ message }: Error) =>
        this.parts.log.warn(`could not end the holders of advisory locks: ${message}`),
      );
  }

  private get electionTimeoutMs(): number {
    return stretched(this.parts, this.parts.electionTimeoutMs);
  }

  private get isSilent(): boolean {
    if (this.clockMs - this.confirmedAtMs < this.electionTimeoutMs) return false;
    // A confirmation also waits for this member's own disk. A leader that loses its quorum meanwhile steps down.
    const { role, appliedIndex, commitIndex } = this.parts.replica.status();
    return role !== 'leader' || appliedIndex >= commitIndex;
  }
}
