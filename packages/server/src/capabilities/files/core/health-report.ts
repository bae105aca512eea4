/** Answers "how safe are the files?" and "may I switch these machines off?" from the state and from fresh probes. */

import type { MemberFacts } from '@synod/coordination';
import { servesClients } from '@synod/coordination';
import { blobName } from '@synod/coordination/files/blobs/blob-format.ts';
import type { DiskView, StoreView } from '@synod/coordination/files/blobs/disk-watch.ts';
import type { KeeperLife } from '@synod/coordination/files/blobs/keeper-life.ts';
import {
  blobsBelow,
  blobsInOneZone,
  type CopyCount,
  countCopies,
} from '@synod/coordination/files/blobs/store-health.ts';
import type { QuestionOutput } from '@synod/coordination/files/model/blob-upkeep.ts';
import { FileRefusal, ignoreRefusal } from '@synod/coordination/files/model/file-refusal.ts';
import { BATCH_MAX, BLOB_TUNING } from '@synod/coordination/files/model/limits.ts';
import { counted, listText } from '@synod/dashboard/text/quantities.ts';
import { caveat, degraded, failure, type HealthFinding } from '../../../host/health.ts';

const ARRIVAL_ROUNDS = 4;
const NAMED_FILES_MAX = 20;
const NAMING_MS_MAX = 5_000;

export interface FilesHealth {
  readonly members: readonly {
    readonly name: string;
    readonly state: 'up' | 'down' | 'leaving' | 'no files';
    readonly blobs: number;
    readonly heldBytes: number;
    readonly freeBytes: number;
  }[];
  readonly copiesWanted: number;
  /** This and what follows leaves out the members that are to be switched off. */
  readonly copies: readonly CopyCount[];
  /** Why files cannot be read or written. */
  readonly problems: readonly string[];
  /** Why they are less safe than they should be. */
  readonly warnings: readonly string[];
  /** The first few, as `bucket/key`. */
  readonly unreadable: readonly string[];
}

export interface BlobHealthQuestion {
  readonly life: KeeperLife;
  readonly members: readonly MemberFacts[];
  /** Names or ids of members. */
  readonly without: readonly string[];
}

/** For `synod files health`. */
export async function reportHealth(
  question: BlobHealthQuestion,
  isFull: boolean,
  reaches: (member: string) => Promise<boolean>,
): Promise<FilesHealth> {
  const { life, members } = question;
  const hasQuorum = (await life.ports.state.ask('layout', {}).catch(ignoreRefusal)) !== undefined;
  const { listed, absent, witnesses, off, view, running, copies, lost, thin } = await assess(question);
  const voters = members.filter(({ isLearner }) => !isLearner);
  const present = running.map(({ member }) => member);
  for (const id of witnesses) if (!off.includes(id) && (await reaches(id))) present.push(id);
  const voting = voters.filter(({ id }) => present.includes(id)).length;
  const problems = [
    !hasQuorum && 'this member reaches no quorum, so its figures may be old',
    2 * voting <= voters.length
      ? `${voting} of ${voters.length} voting members is no majority`
      : obstacleToWrites(view, running)?.cause,
    isFull && 'the store of names and small files has reached --quota-backend-bytes, so writes fail',
    lost > 0 && `blobs without a copy on a running member: ${lost}`,
  ].filter((problem) => typeof problem === 'string');
  const warnings = absent.map(({ name, state }) => `${name}: ${state}`);
  for (const { name, state, freeBytes } of listed)
    if (state === 'up' && freeBytes < BLOB_TUNING.blobBytes)
      warnings.push(`${name}: its disk is full, or takes no writes. \`synod health\` names the cause`);
  if (thin > 0) warnings.push(`blobs with fewer than ${view.copiesWanted} copies: ${thin}`);
  if (blobsInOneZone(view) > 0) warnings.push(`blobs in only one zone: ${blobsInOneZone(view)}`);
  const unreadable = lost > 0 ? await unreadableFiles(life, running) : [];
  return { members: listed, copiesWanted: view.copiesWanted, copies, problems, warnings, unreadable };
}

/** For `synod health`, which judges the quorum and the quota of the group itself. It names no file, because every user may ask. */
export async function blobFindings(question: BlobHealthQuestion): Promise<HealthFinding[]> {
  const { absent, witnesses, view, running, lost, thin } = await assess(question);
  const wait = '`synod files health` shows the copies, and `synod health --wait` waits for them.';
  const obstacle = obstacleToWrites(view, running);
  const idle = absent.filter(({ state }) => state !== 'leaving').map(({ name }) => name);
  const inOneZone = blobsInOneZone(view);
  const isSupposed = question.without.length > 0;
  // A witness keeps the majority, so the verdict's count of members that may fail does not show this.
  const needsEveryDisk = witnesses.length > 0 && inService(view.disks).length === view.receiptsNeeded;
  const blobsHave = (count: number): string =>
    `${counted(count, 'blob')} ${isSupposed ? 'would have' : count === 1 ? 'has' : 'have'}`;
  return [
    lost > 0 &&
      failure(
        `Files: ${blobsHave(lost)} no copy on a running member.`,
        'Start the members that are down, or wait until new ones have their copies. `synod files health` names the files. If their members are lost for good, delete these files and empty the trash.',
      ),
    obstacle !== undefined && {
      ...failure(
        `Files ${isSupposed ? 'could not' : 'cannot'} be written (${obstacle.cause}).`,
        obstacle.remedy,
      ),
      isLackOfDisks: true as const,
    },
    obstacle === undefined &&
      needsEveryDisk &&
      caveat(
        `Uploads of files above 4 KiB stop if a site is lost: they need copies at ${counted(view.receiptsNeeded, 'member')}, and a witness holds none.`,
      ),
    idle.length > 0 && degraded(`Files have no working disk at ${listText(idle)}.`, wait),
    thin > 0 && degraded(`Files: ${blobsHave(thin)} fewer than ${view.copiesWanted} copies.`, wait),
    inOneZone > 0 && degraded(`Files: ${blobsHave(inOneZone)} copies in only one zone.`, wait),
  ].filter((finding) => finding !== false);
}

/** For probes, which come often. It judges by the keeper's last round, and asks no member. */
export function lackOfDisks(view: StoreView, need: 'reads' | 'writes'): string | undefined {
  const running = view.disks.filter(({ isReachable }) => isReachable);
  if (need === 'writes') return obstacleToWrites(view, running)?.cause;
  const lost = blobsBelow(countCopies(view, running), 1);
  return lost === 0 ? undefined : `blobs without a copy on a running member: ${lost}`;
}

async function assess({ life, members, without }: BlobHealthQuestion) {
  const view = await life.watch.probeAll();
  const ids = [...new Set([...members.map(({ id }) => id), ...view.disks.map(({ member }) => member)])];
  const nameOf = (id: string) => members.find((member) => member.id === id)?.name || id;
  const off = without.map((given) => {
    const id = ids.find((one) => nameOf(one) === given || one === given.padStart(16, '0'));
    if (id === undefined)
      throw new FileRefusal('badRequest', `the members are ${ids.map(nameOf).join(', ')}, not "${given}"`);
    return id;
  });
  const running = view.disks.filter(({ member, isReachable }) => isReachable && !off.includes(member));
  const copies = countCopies(view, running);
  const listed = ids.map((id) => {
    const disk = view.disks.find(({ member }) => member === id);
    return {
      name: nameOf(id),
      state: stateOf(disk),
      blobs: disk?.heldBlobs ?? 0,
      heldBytes: disk?.heldBytes ?? 0,
      freeBytes: disk?.freeBytes ?? 0,
    };
  });
  listed.sort((a, b) => a.name.localeCompare(b.name));
  const lost = blobsBelow(copies, 1);
  const thin = blobsBelow(copies, view.copiesWanted) - lost;
  const witnesses = members
    .filter((member) => !servesClients(member) && !view.disks.some((disk) => disk.member === member.id))
    .map(({ id }) => id);
  const absent = listed.filter(({ name, state }) => state !== 'up' && !witnesses.map(nameOf).includes(name));
  const isCalm = off.length + lost + absent.length === 0;
  const isPassing = thin > 0 && isCalm && thin <= BATCH_MAX && (await copiesArrive(life));
  return { listed, absent, witnesses, off, view, running, copies, lost, thin: isPassing ? 0 : thin };
}

/** In a busy store the newest blobs always lack a copy. That is healthy if those that lack one now get it soon. */
async function copiesArrive(life: KeeperLife): Promise<boolean> {
  let waiting = await thinBlobs(life);
  for (let round = 0; round < ARRIVAL_ROUNDS && waiting.length > 0; round++) {
    await life.ports.sleep(life.ports.tuning.roundMs);
    const thin = new Set(await thinBlobs(life));
    waiting = waiting.filter((name) => thin.has(name));
  }
  return waiting.length === 0;
}

async function thinBlobs({ ports }: KeeperLife): Promise<string[]> {
  return (await ports.state.peek('thin', {})).map(blobName);
}

function stateOf(disk: DiskView | undefined): FilesHealth['members'][number]['state'] {
  if (disk === undefined) return 'no files';
  if (disk.status === 'leaving') return 'leaving';
  return disk.isReachable ? 'up' : 'down';
}

function inService(disks: readonly DiskView[]): DiskView[] {
  return disks.filter(({ status }) => status === 'in');
}

function obstacleToWrites(
  { receiptsNeeded }: StoreView,
  running: readonly DiskView[],
): { cause: string; remedy: string } | undefined {
  const serving = inService(running);
  if (serving.length < receiptsNeeded)
    return {
      cause: `a file above 4 KiB needs copies at ${counted(receiptsNeeded, 'member')}, and ${serving.length} with a disk for files can be reached`,
      remedy: 'Start or replace the members that are down, or add one. A witness holds no copies.',
    };
  const roomy = serving.filter(({ freeBytes }) => freeBytes >= BLOB_TUNING.blobBytes).length;
  if (roomy >= receiptsNeeded) return undefined;
  return {
    cause: `members with room: ${roomy}, and a write needs ${receiptsNeeded}`,
    remedy: 'Start the members that are down, empty the trash, or add space.',
  };
}

async function unreadableFiles({ ports }: KeeperLife, running: readonly DiskView[]): Promise<string[]> {
  const disks = running.map(({ number }) => number);
  const endMs = ports.nowMs() + NAMING_MS_MAX;
  const names: string[] = [];
  for (const { name: bucket } of await ports.state.peek('buckets', {})) {
    let from: string | undefined = '';
    while (from !== undefined && names.length < NAMED_FILES_MAX && ports.nowMs() < endMs) {
      const found: QuestionOutput<'unreadable'> = await ports.state.peek('unreadable', {
        bucket,
        disks,
        from,
      });
      names.push(...found.keys.map((key) => `${bucket}/${key}`));
      from = found.next;
    }
  }
  return names.slice(0, NAMED_FILES_MAX);
}
