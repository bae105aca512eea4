/** Exit codes of `synod`: etcd's for members, etcdctl's for client commands, so that existing units and scripts keep working. */

export const EXIT_OK = 0;
/** The command failed or a member had to stop; the last line says why. */
export const EXIT_FAILED = 1;
/** Ctrl-C ended the command: 128 plus the signal's number, as shells report it. */
export const EXIT_INTERRUPTED = 130;

/** Not of client commands: the command line or the configuration is invalid. Retrying does not help. */
export const EXIT_USAGE = 2;

/** From here on client commands only. No connection, or the server rejected the user's credentials. */
export const EXIT_BAD_CONNECTION = 2;
/** Standard input or the terminal delivered something invalid. */
export const EXIT_INVALID_INPUT = 3;
/** An unsupported output format or combination of options. */
export const EXIT_BAD_FEATURE = 4;
/** The work ended early: the server cancelled a watch, or a snapshot could not be saved. */
export const EXIT_ABORTED = 5;
export const EXIT_BAD_ARGUMENTS = 128;
