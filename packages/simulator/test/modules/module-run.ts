/** One log of random commands that tries a module, and replicas that apply it. */
import assert from 'node:assert/strict';
import { inspect } from 'node:util';
import { encodeEnvelope, epoch, logIndex } from '@synod/consensus';
import { createMachine, MemoryBackend, MODULES, StateModules } from '@synod/coordination';
import { filesCommand, filesModule } from '@synod/coordination/files/state/files-module.ts';
import { encodeCommandsOf } from '@synod/coordination/machine/command-codec.ts';
import { queuesModule } from '@synod/coordination/queues/queues-module.ts';
import { sessionsModule } from '@synod/coordination/sessions/sessions-module.ts';
import { MEMBER_CALLER } from '@synod/coordination/state/caller.ts';
import { treeModule } from '@synod/coordination/tree/tree-module.ts';
import { Draw, drawRaise, MIXES } from './drawn-commands.ts';

export const ALL_MODULES = new StateModules([...MODULES, filesModule]);

/** The first version with every module. Its rules differ from the latest. */
const OLDER_VERSION = 3;

export class Replica {
  backend = new MemoryBackend();
  machine;
  private outputs = [];

  constructor() {
    this.open();
  }

  /** @returns all that came out, in its order */
  apply(entry) {
    this.outputs = [];
    while (this.machine.appliedIndex < entry.index) this.machine.apply([entry]);
    return this.outputs;
  }

  persist(): void {
    this.machine.persist((error) => assert.ifError(error));
  }

  /** Loses what was not persisted. */
  restart(): void {
    this.backend.crash();
    this.open();
  }

  /** Replaces the state under the running machine. */
  restore(other: Replica): void {
    const image = other.machine.capture();
    const restore = this.machine.beginRestore(image.index);
    for (let piece = image.next(); piece !== undefined; piece = image.next()) restore.write(piece);
    image.close();
    while (restore.prepare?.());
    restore.finish((error) => assert.ifError(error));
  }

  private open(): void {
    const note =
      (kind) =>
      (...facts) =>
        void this.outputs.push({ kind, facts });
    const kinds = [
      'result',
      'events',
      'compacted',
      'restored',
      'leaseChanged',
      'membersChanged',
      'authChanged',
    ];
    const outputs = Object.fromEntries(kinds.map((kind) => [kind, note(kind)]));
    this.machine = createMachine({ backend: this.backend, outputs, founders: [], modules: ALL_MODULES });
    this.machine.state(treeModule).listen((change) => note('treeChanged')(change));
    this.machine.state(sessionsModule).listenForLockDelays((keys, delayNs) => {
      // Only a load says 'any', which is outside of all entries.
      note('lockDelay')(new Set(keys), delayNs);
    });
  }
}

export class ModuleRun {
  readonly log = [];
  readonly draw: Draw;
  /** It is never restarted. */
  readonly steady = new Replica();
  private readonly mix;
  private readonly name: string;
  private last = undefined;

  constructor(module: string, seed: number, mix = MIXES[module]) {
    this.name = `${module}, seed ${seed}`;
    this.mix = mix;
    this.draw = new Draw(seed, module);
    if (module === 'versions') return;
    const version = seed % 4 === 0 ? OLDER_VERSION : ALL_MODULES.version;
    this.commit({ module: 'versions', kind: 'raise', version });
  }

  /** The fields of a command of files are in `input`. */
  drawCommand() {
    const { draw } = this;
    const { machine } = this.steady;
    const { clock, recurring } = machine.state(queuesModule).store;
    const { ticks, stamp } = clock;
    const latestVersion = ALL_MODULES.version;
    Object.assign(draw, {
      ticks,
      stamp,
      recurring,
      latestVersion,
      index: this.log.length,
      authRevision: machine.auth.revision,
    });
    draw.nowMs += draw.of(1, 1, 900, 9e4, draw.chance(0.05) ? 9e8 : -900);
    if (draw.chance(0.02)) draw.epoch++;
    return (draw.chance(0.003) ? drawRaise : draw.pick(this.mix))(draw);
  }

  /** @throws if the format cannot hold the command */
  encode(command): Uint8Array {
    const { module, kind, input, nowMs } = command;
    const user = {
      kind: 'user',
      name: this.draw.of('root', 'a'),
      authRevision: this.steady.machine.auth.revision,
    };
    const whole = module === 'files' ? filesCommand(kind, input, nowMs) : command;
    return encodeCommandsOf(ALL_MODULES, [whole], this.draw.of(user, MEMBER_CALLER));
  }

  /** Appends an entry, which the steady replica applies. */
  commit(command, body = this.encode(command)) {
    const sequence = this.log.length + 1;
    const payload = encodeEnvelope({
      member: 'a'.repeat(16),
      incarnation: 1,
      sequence,
      oldestPending: sequence,
      body,
    });
    const entry = { index: logIndex(sequence), epoch: epoch(1), kind: 'command', payload };
    this.last = command;
    const outputs = this.steady.apply(entry);
    const [result] = outputs.at(-1).facts[1];
    this.log.push({ entry, outputs });
    this.draw.hear(command, result);
    return result;
  }

  /** Applies what the replica lacks. All must come out as it did at the steady replica. */
  catchUp(replica: Replica): void {
    for (const { entry, outputs } of this.log.slice(replica.machine.appliedIndex))
      assert.deepEqual(replica.apply(entry), outputs);
  }

  /** Runs `steps`, and says in a failure how far they came. */
  explain(steps: () => void): void {
    try {
      steps();
    } catch (cause) {
      const command = inspect(this.last, {
        depth: 6,
        maxArrayLength: 4,
        maxStringLength: 40,
        breakLength: 200,
      });
      throw new Error(`${this.name}, after ${this.log.length} entries: ${cause.message}\n${command}`, {
        cause,
      });
    }
  }
}

/** Whether a result says that its command did nothing. */
export function isRefusal(result): boolean {
  const { kind, outcome, outcomes, succeeded } = result;
  if (/^(observersChanged|rolesAssigned|placementChanged)$/.test(kind)) return !result.isDone;
  if (kind === 'queueMoved') return result.count === 0;
  if (/^failure$|Refused$|Gone$|Void$|Busy$|OutOfRange$/.test(kind) || (kind === 'batch' && !succeeded))
    return true;
  const isBad = (one): boolean => (typeof one === 'string' ? one !== 'done' : one?.kind === 'refused');
  return isBad(outcome) || (outcomes?.every(isBad) ?? false);
}
