/** An operator's shell and directory, in which the production code of `synod secrets` runs. */
import { accessKeysModule } from '@synod/coordination/access-keys/access-keys-module.ts';
import { ControlRefusal, catchUp, requireDone, submit } from '@synod/coordination/control/ports.ts';
import {
  type CallTrouble,
  FinishCommand,
  type RootCalls,
  RotateCommand,
  type RotatePorts,
} from '@synod/coordination/control/rotation/rotation-command.ts';
import type { SetupCommand } from '@synod/coordination/setup/setup-module.ts';
import { waitsOn } from '@synod/coordination/waiting/waits.ts';
import type { ManagedMachine } from './managed-machine.ts';
import type { OperatedCluster } from './operated-cluster.ts';

/** Two desks may share one. */
export class DeskFiles {
  pending: string[] = [];
  saved: string | undefined;
  /** Every secret that a command has ever drawn here. Only the checks read it. */
  readonly drawn: string[] = [];
}

export type RunEnd =
  | { readonly kind: 'done'; readonly hasContinued: boolean }
  | { readonly kind: 'killed' }
  | { readonly kind: 'failed'; readonly message: string };

class FailedCall extends Error {
  readonly trouble: CallTrouble;

  constructor(trouble: CallTrouble, message: string) {
    super(message);
    this.trouble = trouble;
  }
}

export const WRONG_PASSWORD = 'authentication failed';

export class SecretsDesk {
  /** Root's secret in the shell's variables. */
  login = '';
  readonly files: DeskFiles;
  private readonly name: string;
  private readonly cluster: OperatedCluster;

  constructor(cluster: OperatedCluster, name: string, files: DeskFiles) {
    this.cluster = cluster;
    this.name = name;
    this.files = files;
  }

  rotate(hasGrace: boolean, killedAfterMs?: number): Promise<RunEnd> {
    return this.run(`rotate${hasGrace ? '' : ' --now'}`, killedAfterMs, async (ports) => {
      const command = new RotateCommand(ports);
      this.cluster.mutant?.rotating?.(command, ports);
      await command.rotate(hasGrace);
      command.forgetPending();
    });
  }

  finish(): Promise<RunEnd> {
    return this.run('finish', undefined, (ports) => new FinishCommand(ports).finish());
  }

  /** A run that was killed hears no further answer and no timer. The members go on with its call. */
  private async run(
    line: string,
    killedAfterMs: number | undefined,
    work: (ports: RotatePorts) => Promise<void>,
  ): Promise<RunEnd> {
    const { cluster, files, login, name } = this;
    let isAlive = true;
    let hasContinued = false;
    const as = (secret = login): RootCalls =>
      this.callsWith(async (action) => {
        const answer = await this.call(secret, action);
        if (!isAlive) await new Promise(() => {});
        if (answer instanceof FailedCall) throw answer;
        return answer.output;
      });
    const after = (delayMs: number, job: () => void) => {
      cluster.world.queue.after(delayMs, () => isAlive && job());
      return () => {};
    };
    const ports: RotatePorts = {
      as,
      pollUntil: waitsOn({ nowMs: () => cluster.nowMs, after }).pollUntil,
      troubleOf: (error) => (error instanceof FailedCall ? error.trouble : undefined),
      pending: {
        read: () => [...files.pending],
        add: (secret) => void files.pending.push(secret),
        remove(secrets) {
          files.pending = files.pending.filter((secret) => !secrets.includes(secret));
        },
      },
      drawSecret() {
        files.drawn.push(`secret ${files.drawn.length} of ${name}`);
        return files.drawn.at(-1)!;
      },
      async save(secret) {
        await as(secret).stage();
        files.saved = secret;
      },
      oldLoginWorks: () =>
        as()
          .stage()
          .then(
            () => true,
            (error: FailedCall) => (error.trouble === 'refused' ? false : Promise.reject(error)),
          ),
      tell(text) {
        hasContinued ||= text.startsWith('Continuing');
      },
    };
    cluster.note(`${name} runs secrets ${line} with ${login}`);
    const ended = work(ports).then(
      (): RunEnd => ({ kind: 'done', hasContinued }),
      (error): RunEnd => {
        if (!(error instanceof FailedCall || error instanceof ControlRefusal)) throw error;
        return { kind: 'failed', message: error.message };
      },
    );
    const killed = new Promise<RunEnd>((resolve) => {
      if (killedAfterMs !== undefined) after(killedAfterMs, () => resolve({ kind: 'killed' }));
    });
    const end = await Promise.race([ended, killed]);
    isAlive = false;
    cluster.note(`${name} gets ${JSON.stringify(end)}`);
    return end;
  }

  /** As the server answers them. */
  private callsWith(
    call: <Output>(action: (at: ManagedMachine) => Promise<Output>) => Promise<Output>,
  ): RootCalls {
    const commit = async (
      { life }: ManagedMachine,
      command: Promise<SetupCommand> | SetupCommand | undefined,
    ) => {
      const wanted = await command;
      const result = wanted && requireDone(await submit(life!, wanted));
      if (result?.kind === 'setupChanged' && !result.isDone)
        throw new ControlRefusal('aborted', 'somebody else changed the cluster at the same time');
      return {};
    };
    return {
      stage: () => call(async ({ secrets }) => secrets.steps.standing()),
      rotate: (wanted) => call((at) => commit(at, at.secrets.steps.beginning(wanted))),
      finish: () => call((at) => commit(at, at.secrets.steps.endOfGrace())),
      leftInGrace: () =>
        call(async ({ secrets: { steps, keys } }) => {
          const { keyId } = steps.current().rotation!;
          return (await keys.parts.oldKeys({ keyId, isLinearizable: false })).map(({ user }) => user);
        }),
    };
  }

  private async call<Output>(
    secret: string,
    action: (at: ManagedMachine) => Promise<Output>,
  ): Promise<{ readonly output: Output } | FailedCall> {
    const { cluster } = this;
    await cluster.time.sleep(cluster.random.skewed(0.1, 50));
    const answer = await cluster.ask(cluster.random.pick(cluster.serving), async (at) => {
      const life = at.life!;
      if (!(await catchUp(life)) || at.life !== life) return undefined;
      const key = life.machine.state(accessKeysModule).byId.get(secret);
      if (key === undefined || !at.secrets.opens(key)) return new FailedCall('refused', WRONG_PASSWORD);
      return { output: await action(at) };
    });
    if (!(answer instanceof ControlRefusal)) return answer ?? new FailedCall('unknown', 'no answer');
    return new FailedCall(answer.status === 'unavailable' ? 'unknown' : 'declined', answer.message);
  }
}
