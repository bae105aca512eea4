/**
 * Calls functions of the application. An exception from one of them becomes an uncaught exception of the process, as with
 * listeners of an `EventTarget`. So it is not lost, and does not stop the SDK's own work.
 */
export function notify<Facts>(listeners: Iterable<(facts: Facts) => void>, facts: Facts): void {
  for (const listener of listeners)
    try {
      listener(facts);
    } catch (error) {
      process.nextTick(() => {
        throw error;
      });
    }
}

/** Emits process warnings about something that is tried again and again, but not the same one twice in a row. */
export class Warnings {
  private last = '';

  tell(text: string): void {
    if (text !== this.last) process.emitWarning(text);
    this.last = text;
  }

  /** The trouble is over. */
  forget(): void {
    this.last = '';
  }
}
