/** What the manual calls a machine: addresses, disks, installed releases, and the member that systemd would run there. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { Relay } from '@synod/network/test/relay.ts';
import { type Access, type Addresses, everythingOn, SERVED } from '../harness/everything-on.ts';
import { MemberProcess } from '../harness/member-process.ts';
import { ROOT } from '../harness/paths.ts';
import { removeData } from '../harness/remove-data.ts';
import { target } from '../harness/target.ts';
import { SlowLink } from './slow-link.ts';
import { installSystemd, Unit } from './systemd.ts';

export interface MachinePlan {
  readonly isOneSite?: true | undefined;
  readonly consensus: string;
  /** The files for `synod start`. Undefined: the cluster is managed. */
  readonly access: Access | undefined;
  /** The directory of the release that runs first. */
  readonly release: string;
}

/** The default ports of a managed member that have TLS. */
export const MANAGED_PORTS = {
  client: 2379,
  peer: 2380,
  zookeeper: 2381,
  consul: 2382,
  dashboard: 2384,
  postgres: 2385,
  sqs: 2386,
  s3: 2387,
  webdav: 2388,
};

export class Machine {
  readonly name: string;
  /** Stands for the root of its file system. */
  readonly root: string;
  /** Managed members have the same ports, and so different hosts. */
  readonly host: string;
  readonly addresses: Addresses;
  readonly link: Relay;
  /** As in `synod.env`, by the names of flags. They apply at the next start. */
  readonly settings: Record<string, string>;
  /** The operator has started the member, and has not stopped or removed it. */
  isExpected = false;
  isObserver = false;
  /** Undefined: the drill starts and stops the member itself. */
  unit: Unit | undefined;
  /** What follows `synod` at each start. */
  command: readonly string[] = ['start'];
  private readonly plan: MachinePlan;
  private readonly peerPort: number;
  private process: MemberProcess | undefined;

  static async create(directory: string, name: string, plan: MachinePlan): Promise<Machine> {
    const [linkPort, ...ports] = await freePorts(SERVED.length + 2);
    const machine = new Machine(join(directory, name), name, plan, ports);
    await machine.link.listen(linkPort);
    machine.link.leadTo(`${machine.host}:${machine.peerPort}`);
    return machine;
  }

  private constructor(root: string, name: string, plan: MachinePlan, [peerPort, ...ports]: number[]) {
    this.root = root;
    this.name = name;
    this.plan = plan;
    this.link = plan.isOneSite ? new Relay() : new SlowLink();
    const isManaged = plan.access === undefined;
    this.host = isManaged ? name.replace('m', '127.0.1.') : '127.0.0.1';
    this.peerPort = isManaged ? MANAGED_PORTS.peer : peerPort!;
    // Clients sign in several times a second.
    this.settings = isManaged ? {} : { consensus: plan.consensus, 'bcrypt-cost': '4' };
    this.addresses = Object.fromEntries(
      SERVED.map((one, at) => [one, `${this.host}:${isManaged ? MANAGED_PORTS[one] : ports[at]}`]),
    ) as Addresses;
    for (const path of [this.dataDir, this.path('/opt'), this.path('/usr/local/bin')])
      mkdirSync(path, { recursive: true });
    symlinkSync(ROOT, this.path('/opt/synod-NEW'));
    symlinkSync(plan.release, this.path('/opt/synod-OLD'));
    this.useRelease('OLD');
    symlinkSync(this.path('/opt/synod/packages/server/src/synod.js'), this.path('/usr/local/bin/synod'));
    installSystemd(root);
  }

  get dataDir(): string {
    return this.path('/var/lib/synod/data');
  }

  get adminFile(): string {
    return join(this.dataDir, 'admin.env');
  }

  /** Since the last start of the process. */
  get log(): string {
    return this.process!.log();
  }

  get isWitness(): boolean {
    return this.settings['witness'] === 'true';
  }

  get clientUrl(): string {
    return `https://${this.addresses.client}`;
  }

  get peerUrl(): string {
    return this.link.url.replace('http:', 'https:');
  }

  path(absolute: string): string {
    return join(this.root, absolute);
  }

  /** The command `synod` becomes that of /opt/synod-NAME. A unit keeps its program. */
  useRelease(name: string): void {
    rmSync(this.path('/opt/synod'), { force: true });
    symlinkSync(`synod-${name}`, this.path('/opt/synod'));
  }

  /** A small disk, which disappears with the drill's namespaces. */
  mount(directory: string, megabytes: number): void {
    mkdirSync(directory, { recursive: true });
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${megabytes}m,mode=711`, 'tmpfs', directory]);
  }

  /** `systemctl start`: resolves when the member serves, or has logged these words. */
  async start(awaited?: string): Promise<void> {
    const { name, host, peerPort, dataDir } = this;
    const { access } = this.plan;
    const flags = [
      ...(access === undefined
        ? [`--name=${name}`, `--address=${host}`, `--data-dir=${dataDir}`]
        : [
            ...everythingOn(this.addresses, access).filter(
              (flag) => !(this.isWitness && flag.includes('-urls=')),
            ),
            `--listen-peer-urls=https://${host}:${peerPort}`,
          ]),
      `--initial-advertise-peer-urls=${this.peerUrl}`,
      ...Object.entries(this.settings).map(([flag, value]) => `--${flag}=${value}`),
      // A witness must not look for PostgreSQL's programs.
      ...(this.isWitness ? ['--postgres-bin=/nonexistent'] : []),
    ];
    this.process = new MemberProcess({
      ...{
        name,
        peerPort,
        dataDir,
        clientPort: 0,
        initialMembers: [],
        clusterToken: 'drill',
        commandPrefix: [],
      },
      target: {
        ...target,
        command: process.execPath,
        leadingArguments: [this.path('/usr/local/bin/synod'), ...this.command],
      },
      logFile: `${this.root}.log`,
      // A later flag overrides an earlier one.
      extraFlags: flags,
    });
    this.process.spawn(access === undefined ? flags : undefined);
    await this.process.untilLogged(awaited ?? (access === undefined ? `${name} is ready` : undefined));
    this.isExpected = true;
  }

  /** `systemctl stop`. */
  async stop(): Promise<void> {
    this.checkRuns();
    this.isExpected = false;
    if (this.process?.isRunning) this.expectOrderly(await this.process.stop());
  }

  /** Ctrl-C. From now on only `systemctl` on the PATH starts this unit. */
  async leaveToSystemd(unit: string): Promise<void> {
    const byHand = this.process;
    this.process = undefined;
    await byHand?.stop();
    this.unit = new Unit(this.root, unit);
  }

  untilLogged(words: string): Promise<void> {
    return this.process!.untilLogged(words);
  }

  /** For a member that was removed. */
  async untilStopsItself(): Promise<void> {
    this.expectOrderly(await this.process!.untilExit(120_000));
  }

  async kill(): Promise<void> {
    this.isExpected = false;
    await this.process?.kill();
  }

  /** The machine is lost with its disk. Its replacement has the same addresses. */
  async destroy(): Promise<void> {
    await this.kill();
    await this.unit?.destroy();
    this.unit = undefined;
    for (const name of readdirSync(this.dataDir)) await removeData(join(this.dataDir, name));
  }

  checkRuns(): void {
    if (this.unit?.failure !== undefined)
      throw new Error(`the unit of ${this.name} has failed:\n${this.unit.failure}`);
    if (this.isExpected && this.process?.isRunning === false)
      throw new Error(`${this.name} has ended by itself:\n${this.process.logTail()}`);
  }

  private expectOrderly({ code }: { readonly code: number | null }): void {
    if (code !== 0)
      throw new Error(`${this.name} has ended with the code ${code}:\n${this.process!.logTail()}`);
  }
}
