/** What `synod secrets rotate` and `finish` decide: when to begin, which of root's secrets to use, and whether they have succeeded (MC14, MC17). */
import { isInGrace } from '../../setup/setup-module.ts';
import type { Waits } from '../../waiting/waits.ts';
import { ControlRefusal } from '../ports.ts';
import type { RotationStanding, RotationWanted } from './rotation-steps.ts';

const POLL_MS = 300;
/** How long to wait for the next stage. */
const STANDSTILL_MS_MAX = 90_000;
/** A member refuses a new secret, or a port accepts an old one, until it has taken a stage up. */
const LAG_MS_MAX = 15_000;

const NEW_LOGIN =
  'Load root’s new credentials from the admin.env of a member, and see `synod secrets status`. If a disk was lost since that rotation began, rotate again';

/** The calls of one login. */
export interface RootCalls {
  stage(): Promise<RotationStanding>;
  rotate(wanted: RotationWanted): Promise<unknown>;
  finish(): Promise<unknown>;
  /** Resolves to the owners of the old credentials that still work. */
  leftInGrace(): Promise<readonly string[]>;
}

/** `refused`: the credentials do not count. `declined`: the call has certainly changed nothing. */
export type CallTrouble = 'refused' | 'declined' | 'unknown';

export interface CommandPorts extends Pick<Waits, 'pollUntil'> {
  /** Undefined stands for the credentials with which the command was started. */
  as(secret: string | undefined): RootCalls;
  /** Undefined: the error is not the failure of a call. */
  troubleOf(error: unknown): CallTrouble | undefined;
}

export interface RotatePorts extends CommandPorts {
  /** Durable, and shared with other runs in the same directory. The oldest secret is first. */
  readonly pending: {
    read(): string[];
    add(secret: string): void;
    remove(secrets: readonly string[]): void;
  };
  /** Throws if the new credentials could not be saved. */
  drawSecret(): string;
  /** Writes root's new credentials where the operator finds them. */
  save(secret: string): Promise<void>;
  /** Tries the credentials with which the command was started. A password that somebody has chosen does not count: no rotation replaces it. */
  oldLoginWorks(newSecret: string): Promise<boolean>;
  tell(text: string): void;
}

/** One run of `synod secrets finish`. Rejects with ControlRefusal, or with the failure of a call. */
export class FinishCommand<Ports extends CommandPorts = CommandPorts> {
  /** With which it is signed in. Undefined: with the given credentials. */
  secret: string | undefined;
  protected readonly ports: Ports;

  constructor(ports: Ports) {
    this.ports = ports;
  }

  async finish(): Promise<void> {
    if ((await this.calls.stage()).stage === undefined)
      fail('no rotation has begun: run `synod secrets rotate`');
    await this.endGrace();
    await this.requireNoneInGrace();
  }

  /** Repeats until there is a result. Calls fail for a moment while the members take the new key and renew their links. */
  async patiently<Result>(attempt: () => Promise<Result | undefined>, lagMs = LAG_MS_MAX): Promise<Result> {
    let cause = '';
    let refusedSinceMs: number | undefined;
    const look = async (waitedMs: () => number) => {
      cause = '';
      try {
        const result = await attempt();
        refusedSinceMs = undefined;
        return result === undefined ? undefined : { result };
      } catch (error) {
        const trouble = this.troubleOf(error);
        cause = ` (${(error as Error).message})`;
        if (trouble !== 'refused') return undefined;
        refusedSinceMs ??= waitedMs();
        if (waitedMs() - refusedSinceMs < lagMs) return undefined;
        return fail(`another rotation has replaced the credentials of this command${cause}. ${NEW_LOGIN}`);
      }
    };
    const found = await this.ports.pollUntil(look, { everyMs: POLL_MS, timeoutMs: STANDSTILL_MS_MAX });
    if (found !== undefined) return found.result;
    return fail(
      `the rotation makes no progress${cause}. Mend what \`synod health\` reports, and run the same command again`,
    );
  }

  protected get calls(): RootCalls {
    return this.ports.as(this.secret);
  }

  /** Throws an error that is not the failure of a call. */
  protected troubleOf(error: unknown): CallTrouble {
    const trouble = this.ports.troubleOf(error);
    if (trouble === undefined) throw error;
    return trouble;
  }

  protected async endGrace(): Promise<void> {
    await this.patiently(() => this.calls.finish());
    await this.untilSettled();
  }

  protected async untilSettled(): Promise<void> {
    let now = await this.patiently(() => this.calls.stage());
    while (now.stage !== 'done' && !(now.stage === 'grace' && now.hasGrace)) {
      const before = now;
      now = await this.patiently(async () => {
        const next = await this.calls.stage();
        return next.stage === before.stage && next.hasGrace === before.hasGrace ? undefined : next;
      });
    }
  }

  protected async requireNoneInGrace(): Promise<void> {
    let left: readonly string[] = [];
    const areGone = await this.becomesTrue(async () => {
      left = await this.calls.leftInGrace();
      return left.length === 0;
    });
    if (!areGone)
      fail(
        `these old credentials still work: ${left.join('; ')}. Run \`synod secrets rotate --now\`, or delete such a key with \`synod access-key delete ID\``,
      );
  }

  protected async becomesTrue(check: () => Promise<boolean>): Promise<boolean> {
    const pace = { everyMs: POLL_MS, timeoutMs: LAG_MS_MAX };
    return (await this.ports.pollUntil(() => this.patiently(check), pace)) ?? false;
  }
}

/** One run of `synod secrets rotate`. */
export class RotateCommand extends FinishCommand<RotatePorts> {
  /** A run that was killed cannot know whether its secret has taken effect, so all are tried. */
  private secrets = this.ports.pending.read();

  /** When it resolves, the old credentials are refused and the saved ones work. */
  async rotate(hasGrace: boolean): Promise<void> {
    const { ports } = this;
    const last = await (this.secrets.length > 0 ? this.patiently(() => this.signIn()) : this.signIn());
    if (!(await this.continues(last, hasGrace))) await this.begin(hasGrace);
    await this.patiently(() => ports.save(this.secret!).then(() => true));
    await (hasGrace ? this.untilSettled() : this.endGrace());
    await this.check(hasGrace);
  }

  /** Call it last. Until then, a further run continues this one. */
  forgetPending(): void {
    this.ports.pending.remove(this.secrets);
  }

  /**
   * A disk may have been lost since the last rotation began, so this run begins its own whenever it can. It cannot during a grace period,
   * which only the operator may end.
   */
  private async continues(last: RotationStanding, hasGrace: boolean): Promise<boolean> {
    const { ports } = this;
    if ((last.stage ?? 'done') === 'done') return false;
    if (!(hasGrace && isInGrace(last))) {
      ports.tell('Finishing the last rotation first.');
      await this.endGrace();
      return false;
    }
    await this.untilSettled();
    const { secret } = this;
    if (secret === undefined || (await this.patiently(() => ports.oldLoginWorks(secret))))
      fail(
        'nothing was replaced, because the last rotation is still in its grace period. Run `synod secrets finish` and rotate again, or add --now',
      );
    ports.tell(
      'Continuing the last rotation. If a disk was lost since it began, finish it, and rotate again.',
    );
    return true;
  }

  private async begin(hasGrace: boolean): Promise<void> {
    const { pending, drawSecret } = this.ports;
    const rootSecret = drawSecret();
    pending.add(rootSecret);
    this.secrets.push(rootSecret);
    try {
      await this.calls.rotate({ rootSecret, hasGrace });
      this.secret = rootSecret;
    } catch (error) {
      const isOpen = this.troubleOf(error) === 'unknown';
      if (!isOpen) pending.remove(this.secrets.splice(-1));
      // Only a secret that may be new is refused by a member that lags.
      const now = await this.patiently(() => this.signIn(), this.secrets.length > 0 ? LAG_MS_MAX : 0);
      if (this.secret === rootSecret) return;
      if ((now.stage ?? 'done') !== 'done')
        fail(
          'another rotation has begun at the same time. See `synod secrets status`. If a disk was lost since it began, rotate again',
        );
      if (isOpen)
        fail(`${(error as Error).message}. The rotation may have begun: run the same command again`);
      throw error;
    }
  }

  private async check(hasGrace: boolean): Promise<void> {
    if (!(await this.becomesTrue(async () => !(await this.ports.oldLoginWorks(this.secret!)))))
      fail(
        'the credentials with which this command was started still work. Mend what `synod health` reports, and run `synod secrets rotate --now`',
      );
    await (hasGrace ? this.patiently(() => this.calls.stage()) : this.requireNoneInGrace());
  }

  /** Tries each pending secret, and then the given credentials. */
  private async signIn(): Promise<RotationStanding> {
    for (const secret of [...this.secrets].reverse())
      try {
        const standing = await this.ports.as(secret).stage();
        this.secret = secret;
        return standing;
      } catch (error) {
        if (this.troubleOf(error) !== 'refused') throw error;
      }
    this.secret = undefined;
    return await this.calls.stage();
  }
}

function fail(message: string): never {
  throw new ControlRefusal('aborted', message);
}
