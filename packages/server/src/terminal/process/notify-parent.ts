/** How a process tells its parent that it serves or stops: `synod dev` through a message, systemd through sd_notify(3). */
import { execFile } from 'node:child_process';

/** Sent by a member to its parent process, if it has a channel: the member serves clients. */
export const READY_MESSAGE = 'ready';
/** The member was removed from its cluster, and ends. */
export const REMOVED_MESSAGE = 'removed';

/**
 * Notifies systemd, for units of Type=notify. Does nothing if systemd did not ask for it. Node cannot send a datagram to a
 * Unix socket, so the command `systemd-notify` does. It is another process, so a unit that does not run as root needs
 * NotifyAccess=all. `warn` reports a failure.
 */
export function tellSystemd(state: 'READY=1' | 'STOPPING=1', warn: (message: string) => void): void {
  if ((process.env['NOTIFY_SOCKET'] ?? '') === '') return;
  execFile('systemd-notify', [state], (error, _, stderr) => {
    if (error === null) return;
    const reason =
      error.code === 'ENOENT'
        ? 'the command systemd-notify is missing. Install it, or use a unit of Type=exec'
        : stderr.trim() || error.message;
    warn(`could not tell systemd ${state}: ${reason}`);
  });
}
