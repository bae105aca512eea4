/** The process of one drill on one protocol: `run.ts DRILL PROTOCOL DIRECTORY`. Its exit ends the members. */
import { inspect } from 'node:util';
import { findPrograms } from '../../server/src/capabilities/postgres/server/programs.ts';
import { earlierRelease } from '../harness/earlier-release.ts';
import { ROOT } from '../harness/paths.ts';
import { DRILLS, SHORT } from './drills/list.ts';
import { untilHealthy } from './drills/members.ts';
import { Operator } from './operator.ts';
import { pausesOf, Site } from './site.ts';

const [name, consensus, directory] = process.argv.slice(2) as [string, string, string];
const say = (line: string): void =>
  console.log(`${consensus.padEnd(5)} ${process.uptime().toFixed(0).padStart(4)} s  ${line}`);
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));

try {
  const drill = DRILLS[name] ?? SHORT;
  const release = drill.release === undefined ? ROOT : earlierRelease(drill.release).directory;
  const isManaged = drill.init !== undefined;
  const { zones, machineCount, pauseMs, isOneSite } = drill;
  const plan = { directory, consensus, release, say, isManaged, zones, machineCount, pauseMs, isOneSite };
  const site = await Site.create(plan);
  const operator = new Operator(site);
  // Both releases of an upgrade run the same programs.
  const programs = await findPrograms({ binDirectory: 'npm', systemUser: undefined });
  for (const { settings } of site.machines) settings['postgres-bin'] = programs.directory;
  drill.configure?.(site);
  drill.mount?.(site);
  await (drill.init?.(site, operator) ?? site.found());
  await drill.run(site, operator);
  await untilHealthy(site.serving[0]!, operator);
  await site.verify();
  say(`longest pause: ${pausesOf(site.load)}`);
  process.exit(0);
} catch (error) {
  say(`FAILED: ${inspect(error)}`);
  process.exit(1);
}
