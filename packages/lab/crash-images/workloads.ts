/** What members do while they are recorded, between their first start and a graceful stop. */
import type { Driver } from './driver.ts';

interface Workload {
  readonly size: number;
  /** Every image is checked, not a sample. */
  readonly isShort: boolean;
  /** Names that must be created or removed. Otherwise the workload no longer does what it is for. */
  readonly creates: readonly RegExp[];
  readonly removes: readonly RegExp[];
  run(driver: Driver): Promise<void>;
}

const SEGMENT = /\.log$/;
const COPY = /^state\.copy/;

export const WORKLOADS: Readonly<Record<string, Workload>> = {
  'first-start': {
    size: 1,
    isShort: true,
    creates: [SEGMENT],
    removes: [],
    run: (driver) => driver.write(driver.members[0]!, 'a', 3, [300]),
  },
  maintenance: { size: 1, isShort: true, creates: [COPY], removes: [], run: maintenance },
  alone: { size: 1, isShort: false, creates: [COPY, /^state\.index/], removes: [SEGMENT], run: alone },
  cluster: { size: 3, isShort: false, creates: [/^state\.arriving/], removes: [SEGMENT], run: cluster },
  'cluster-with-files': {
    size: 3,
    isShort: false,
    creates: [/received\.part$/, /^state\.new/],
    removes: [SEGMENT, /\.snap$/],
    run: cluster,
  },
};

async function maintenance(driver: Driver): Promise<void> {
  const member = driver.members[0]!;
  await driver.write(member, 'a', 4, [10]);
  await driver.compact(member);
  await driver.defragment(member);
  await driver.write(member, 'a', 1, [10]);
  await member.stop();
  await member.start();
  await driver.write(member, 'a', 1, [2500]);
}

async function alone(driver: Driver): Promise<void> {
  const member = driver.members[0]!;
  const load = () => Promise.all(['a', 'b', 'c'].map((writer) => driver.write(member, writer, 6)));
  await load();
  // Larger than a segment.
  await driver.write(member, 'a', 1, [9000]);
  await Promise.all([load(), driver.compact(member)]);
  await member.stop();
  await member.start();
  await Promise.all([load(), driver.compact(member).then(() => driver.defragment(member))]);
  await load();
}

/** Twice a leader is cut off with an entry that only it has. The first catches up from the log, the second needs a snapshot. */
async function cluster(driver: Driver): Promise<void> {
  const { members, random } = driver;
  const load = (count: number, at = members) =>
    Promise.all(at.map((member) => driver.write(member, member.config.name, count)));
  await load(3);
  for (const missed of [1, 16]) {
    const leader = await driver.leader();
    driver.cutOff = leader;
    const stranded = driver.write(leader, 'stranded', 1);
    await load(
      missed,
      members.filter((member) => member !== leader),
    );
    driver.cutOff = undefined;
    await Promise.all([stranded, load(3), driver.compact(random.pick(members)), driver.defragment(leader)]);
  }
  await load(3);
}
