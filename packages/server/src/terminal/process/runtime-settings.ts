/**
 * The settings of Node for a process that runs for long. V8, libuv and malloc read them when the process starts, before any code of
 * ours. So the process replaces itself once, and keeps its id. What the operator has set stays.
 */
import { readFileSync } from 'node:fs';

export interface RuntimeSettings {
  readonly flags: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
}

/** Node refuses to start with a flag that its V8 has dropped, so those that Node does not document depend on the version. */
const NODE_MAJOR = Number.parseInt(process.versions.node, 10);

const MIB = 1024 * 1024;

/** libuv aborts if it cannot start a thread, and the stacks of the large pool take 512 MiB of address space. */
const TASKS_MIN = 512;
const limits = read('/proc/self/limits');
const controlGroup = /^0::(.*)/m.exec(read('/proc/self/cgroup'))?.[1] ?? '/pids';
const hasFewTasks = [
  /^Max processes +(\d+)/m.exec(limits)?.[1],
  read(`/sys/fs/cgroup${controlGroup}/pids.max`),
].some((limit = '') => Number.parseInt(limit, 10) < TASKS_MIN);
const hasLittleAddressSpace = /^Max address space +\d/m.test(limits);

/**
 * Without the first flag, which Node 22 lacks, a stream of buffers causes frequent full collections.
 * V8 lets dead young buffers reach four times the second flag's size. That must fit into the room by which a small heap may grow,
 * or the full collections return.
 */
const BUFFER_FLAGS = [
  ...(NODE_MAJOR >= 24 && NODE_MAJOR <= 26 ? ['--external-memory-accounted-in-global-limit'] : []),
  ...(NODE_MAJOR === 24 ? ['--scavenger-max-new-space-capacity-mb=4'] : []),
];

export const MEMBER_RUNTIME: RuntimeSettings = {
  flags: [
    // V8 sizes its heap by the machine's memory: up to 128 MiB for young objects, and four times what is alive for old ones.
    '--max-semi-space-size=8',
    ...(NODE_MAJOR <= 24 ? ['--heap-growing-percent=50', '--no-parallel-scavenge'] : []),
    // After one burst of long waits, V8 would make all further requests' objects old from the start. That costs a seventh of the speed.
    ...(NODE_MAJOR <= 24 ? ['--no-allocation-site-pretenuring'] : []),
    ...BUFFER_FLAGS,
    // Otherwise each instance of WebAssembly reserves 10 GiB.
    ...(hasLittleAddressSpace ? ['--disable-wasm-trap-handler'] : []),
  ],
  environment: {
    // A thread for the journal and the store of each group, and for blobs, zeros and gzip. So a sync does not wait for one.
    ...(hasFewTasks || hasLittleAddressSpace ? {} : { UV_THREADPOOL_SIZE: '64' }),
    // Each of those threads would keep freed memory for itself.
    MALLOC_ARENA_MAX: '2',
    // By default malloc raises these thresholds up to 32 and 64 MiB, and then keeps the memory of freed buffers.
    // An mmap threshold of 128 KiB slows large writes by a sixth. The trim threshold covers the dead buffers of one collection,
    // whose pages are needed again at once.
    MALLOC_MMAP_THRESHOLD_: `${2 * MIB}`,
    MALLOC_TRIM_THRESHOLD_: `${32 * MIB}`,
  },
};

/** For a child that streams data and keeps little of it. They save a third of a backup's memory. */
export const SMALL_HEAP_FLAGS = [
  '--max-semi-space-size=2',
  ...(NODE_MAJOR <= 24 ? ['--heap-growing-percent=50'] : []),
  ...BUFFER_FLAGS,
];

/** For a command that streams a backup. Its packs outweigh its heap, so every few would cause a full collection. */
export const STREAMING_RUNTIME: RuntimeSettings = {
  flags: [
    ...BUFFER_FLAGS,
    ...(NODE_MAJOR === 24 ? ['--initial-old-space-size=64', '--heap-growing-percent=50'] : []),
  ],
  environment: {},
};

/** The flags that the given options of Node neither set nor turn off. */
export function missingFlags(flags: readonly string[], given = ''): string[] {
  return flags.filter((flag) => !given.replaceAll('_', '-').includes(flag.replace(/^--(no-)?|=.*/g, '')));
}

/** Returns only if this process has the settings already, or would lose something by a new start. */
export function restartWith({ flags, environment }: RuntimeSettings): void {
  const { execPath, execArgv, argv, env } = process;
  const given = `${execArgv.join(' ')} ${env['NODE_OPTIONS'] ?? ''}`;
  const missing = missingFlags(flags, given);
  if (missing.length === 0 && Object.keys(environment).every((name) => name in env)) return;
  // Only the three standard descriptors stay open, and the signal of a profiler would end the new process.
  if (
    process.connected ||
    /--inspect|--(cpu-)?prof\b|\/fd\//.test([given, ...argv, ...Object.values(env)].join(' '))
  )
    return;
  try {
    process.execve?.(execPath, [execPath, ...missing, ...execArgv, ...argv.slice(1)], {
      ...environment,
      ...env,
    });
  } catch {
    // Windows has no execve, and Node's permission model may forbid it. Node's defaults work too.
  }
}

/** Empty on a system without the file. */
function read(path: string): string {
  try {
    return readFileSync(path, 'latin1');
  } catch {
    return '';
  }
}
