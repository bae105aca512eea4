/** `synod dev`: runs a cluster on this machine, and restarts its members, until Ctrl-C. */

import { EXIT_FAILED, EXIT_OK } from '../../terminal/process/exit-codes.ts';
import { tellSystemd } from '../../terminal/process/notify-parent.ts';
import { sayOnStderr } from '../../terminal/process/say-on-stderr.ts';
import { exitServer, stopAsked } from '../../terminal/process/stop-asked.ts';
import { accessKeyFlags } from './dev-access-keys.ts';
import { withDashboard } from './dev-dashboard.ts';
import { DevMember, type MemberEnd, restartDelays } from './dev-member.ts';
import { devObstacle } from './dev-obstacles.ts';
import { type DevMemberSpec, type DevOptions, memberSpecs, startFlags } from './dev-options.ts';
import { DevOutput } from './dev-output.ts';
import { chosenCapabilities } from './dev-ports.ts';
import type { LogLine } from './log-line.ts';

export async function dev(options: DevOptions): Promise<void> {
  process.title = 'synod dev';
  let specs = memberSpecs(options);
  const obstacle = await devObstacle(specs, options);
  if (obstacle !== undefined) {
    sayOnStderr(`synod dev: ${obstacle.message}`);
    exitServer(obstacle.exitCode);
  }
  if (options.dashboard) specs = await Promise.all(specs.map((spec) => withDashboard(spec, sayOnStderr)));
  const cluster = new DevCluster(options, specs, await prepareCapabilities(options, specs));
  cluster.start();
  await stopAsked({
    onFirst: () => cluster.output.say('Stopping …'),
    onSecond: () => {
      cluster.kill();
      exitServer(EXIT_FAILED);
    },
  });
  await cluster.end(EXIT_OK);
}

/** Returns further flags for every member. */
async function prepareCapabilities(options: DevOptions, specs: readonly DevMemberSpec[]): Promise<string[]> {
  const chosen = chosenCapabilities(options.with);
  try {
    const flags = chosen.some(({ usesAccessKeys }) => usesAccessKeys) ? accessKeyFlags(options.dataDir) : [];
    const urls = specs.flatMap(({ otherUrls }) => otherUrls);
    for (const { prepare, ports } of chosen) {
      const endpoints = urls
        .filter(({ port }) => ports.includes(port))
        .map(({ url }) => url.replace(/^\w+:\/\//, ''));
      flags.push(...((await prepare?.(options, endpoints)) ?? []));
    }
    return flags;
  } catch (error) {
    sayOnStderr(`synod dev: ${(error as Error).message}`);
    exitServer(EXIT_FAILED);
  }
}

class DevCluster {
  readonly output: DevOutput;
  private readonly options: DevOptions;
  private readonly moreFlags: readonly string[];
  private readonly members = new Map<string, DevMember>();
  /** Names of members that have not served yet. */
  private readonly awaited: Set<string>;
  /** Names of members that died and are not restarted. */
  private readonly down = new Set<string>();
  private isEnding = false;

  constructor(options: DevOptions, specs: readonly DevMemberSpec[], moreFlags: readonly string[]) {
    this.moreFlags = moreFlags;
    this.options = options;
    // If the reader of the output goes away, as `head` does, stop the cluster.
    this.output = new DevOutput(specs, () => void this.end(EXIT_OK));
    this.awaited = new Set(specs.map(({ name }) => name));
    for (const spec of specs) this.members.set(spec.name, this.member(spec, specs));
  }

  start(): void {
    const { members, dataDir } = this.options;
    this.output.say(`Starting ${this.output.size}, data in ${dataDir} …`);
    for (const member of [...this.members.values()].slice(0, members)) member.start();
  }

  /** Stops all members, then exits. */
  async end(exitCode: number): Promise<void> {
    if (this.isEnding) return;
    this.isEnding = true;
    tellSystemd('STOPPING=1', sayOnStderr);
    await Promise.all([...this.members.values()].map((member) => member.stop()));
    if (exitCode === EXIT_OK) this.output.say('Stopped.');
    exitServer(exitCode);
  }

  kill(): void {
    for (const member of this.members.values()) member.kill();
  }

  private member(spec: DevMemberSpec, all: readonly DevMemberSpec[]): DevMember {
    const delays = restartDelays();
    const { name } = spec;
    const member = new DevMember([...startFlags(spec, all, this.options), ...this.moreFlags], {
      ready: () => {
        delays.reset();
        this.ready(name);
      },
      line: (line) => this.line(name, line),
      died: (end) => this.died(name, end, () => delays.next(), member),
    });
    return member;
  }

  private ready(name: string): void {
    if (!this.awaited.delete(name)) this.output.of(name, 'serves again.');
    else if (this.awaited.size === 0) {
      this.output.banner(this.options.dataDir);
      tellSystemd('READY=1', sayOnStderr);
    } else if (this.awaited.size === this.options.observers) {
      // Only now, because an observer gives up if no member answers.
      for (const observer of this.awaited) this.members.get(observer)!.start();
    }
  }

  private line(name: string, line: LogLine): void {
    if (this.options.verbose === true || (!this.isEnding && !this.awaited.has(name)))
      this.output.line(name, line);
  }

  private staysDown(name: string): void {
    this.down.add(name);
    if (this.down.size < this.members.size) return;
    sayOnStderr('synod dev: no member is left');
    void this.end(EXIT_FAILED);
  }

  private died(name: string, end: MemberEnd, nextDelayMs: () => number, member: DevMember): void {
    if (this.isEnding) return;
    const why = end.reason === '' ? end.how : `${end.how}: ${end.reason}`;
    if (end.wasRemoved) {
      this.output.of(name, `stopped (${end.reason}). It stays down.`);
      this.staysDown(name);
    } else if (end.couldNotStart) {
      sayOnStderr(`synod dev: ${name} ${end.reason === '' ? `ended (${end.how})` : end.reason}`);
      void this.end(EXIT_FAILED);
    } else if (!this.options.restart) {
      this.output.of(name, `died (${why}). It stays down, as --no-restart asks.`);
      this.staysDown(name);
    } else {
      const delayMs = nextDelayMs();
      this.output.of(name, `died (${why}). It starts again in ${delayMs / 1_000} s.`);
      setTimeout(() => member.start(), delayMs);
    }
  }
}
