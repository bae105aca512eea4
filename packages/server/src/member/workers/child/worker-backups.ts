/** The other side of `RemoteShare`: runs the shares of a worker's capabilities step by step. */
import { setMaxListeners } from 'node:events';
import { pollUntil } from '@synod/runtime/time/waiting.ts';
import type { LocalCalls } from '../../../engine/threads/call-channel.ts';
import type { BackupShare, CapturedPart, PartRun } from '../../../host/contract/backup.ts';
import type { RunningCapability } from '../../../host/contract/capability.ts';
import { BackupProblem } from '../../../services/backup/backup-problem.ts';
import { CAPTURE_POLL_MS, MOMENT_WAIT_MS } from '../../../services/backup/taking/limits.ts';
import type { BackupReply, WorkerCalls } from '../worker-calls.ts';

interface OpenShare {
  readonly share: BackupShare | Promise<BackupShare> | undefined;
  readonly ending: AbortController;
  readonly lacks: [what: string, remedy: string][];
  parts: readonly CapturedPart[];
  /** By the number of the part. */
  readonly runs: AsyncGenerator<PartRun, undefined>[];
  pieces?: AsyncGenerator<Uint8Array, undefined>;
}

export function backupCalls(
  capabilityOf: (name: string) => RunningCapability | undefined,
): LocalCalls<Pick<WorkerCalls, Extract<keyof WorkerCalls, `backup${string}`>>> {
  const shares = new Map<number, OpenShare>();
  const reply = async <Output>(
    id: number,
    work: (open: OpenShare) => Promise<Output>,
  ): Promise<BackupReply<Output>> => {
    const open = shares.get(id);
    if (open === undefined) throw new BackupProblem('a worker has started again meanwhile. Try again');
    return { output: await work(open), lacks: open.lacks.splice(0) };
  };
  return {
    async backupGroups(id, capability, takesStored) {
      const open = shares.get(id) ?? openShare(capabilityOf(capability), takesStored);
      shares.set(id, open);
      return (await open.share)?.groups() ?? [];
    },
    backupStep: (id, step) => reply(id, async ({ share }) => (await (await share)?.[step]?.()) ?? []),
    backupCapture: (id, groups) =>
      reply(id, async (open) => {
        open.parts = open.share === undefined ? [] : await capture(await open.share, groups);
        return open.parts.map(({ runs, ...head }) => head);
      }),
    backupRun: (id, part) =>
      reply(id, async (open) => {
        open.runs[part] ??= each(() => open.parts[part]!.runs());
        const { value: run } = await open.runs[part].next();
        if (run === undefined) return undefined;
        open.pieces = each(() => run.read());
        return { stamp: run.stamp };
      }),
    backupPiece: (id) => reply(id, async ({ pieces }) => (await pieces!.next()).value),
    backupEnd(id) {
      const open = shares.get(id);
      shares.delete(id);
      open?.ending.abort(new BackupProblem('the member has ended the backup. Try again'));
      // The backup has ended, so nobody wants these errors.
      for (const reading of [open?.pieces, ...(open?.runs ?? [])]) reading?.return(undefined).catch(() => {});
    },
  };
}

function openShare(capability: RunningCapability | undefined, takesStored: boolean): OpenShare {
  const ending = new AbortController();
  setMaxListeners(0, ending.signal);
  const lacks: OpenShare['lacks'] = [];
  const share = capability?.backup?.({
    ended: ending.signal,
    takesStored,
    lacks: (...gap) => void lacks.push(gap),
  });
  return { share, ending, lacks, parts: [], runs: [] };
}

async function capture(share: BackupShare, groups: readonly string[]): Promise<readonly CapturedPart[]> {
  const attempt = (waitedMs: () => number) => {
    const missing = groups.find((name) => !share.groups().includes(name));
    if (missing !== undefined)
      throw new BackupProblem(`the group ${missing} has closed meanwhile. Try again`);
    const obstacle = share.obstacle();
    if (obstacle === undefined) return share.capture();
    if (waitedMs() > MOMENT_WAIT_MS) throw new BackupProblem(`${obstacle}. Try again later`);
    return undefined;
  };
  return await pollUntil<readonly CapturedPart[]>(attempt, { everyMs: CAPTURE_POLL_MS });
}

async function* each<Item>(
  items: () => AsyncIterable<Item> | Iterable<Item>,
): AsyncGenerator<Item, undefined> {
  yield* items();
}
