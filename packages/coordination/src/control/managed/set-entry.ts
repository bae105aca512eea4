/** How a machine without data gets into the cluster of its set. It joins if it can, and founds only if no cluster can exist (MS1). */
import { assert } from '@synod/consensus';

/**
 * What a machine says about itself.
 * - `new`: it has never had data, and is not getting any.
 * - `removed`: it has only the data of a removed member.
 * - `used`: it has data or is getting some, and lets nobody in now.
 * - `serving`: it lets machines in.
 */
export type MachineState = 'new' | 'removed' | 'used' | 'serving';

/** `silent`: no answer. `foreign`: the answer lacks the proof of this set's key. */
export interface Greeting {
  readonly number: number;
  readonly state: MachineState | 'silent' | 'foreign';
}

export interface EntryPorts<Heard extends Greeting> {
  /** Of this machine, from 0. */
  readonly number: number;
  /** It has set aside the data of a removed member. */
  readonly wasRemoved: boolean;
  /** Founding begins with the data of a backup. */
  readonly restores: boolean;
  size(): Promise<number>;
  /** Whether a place outside the machines knows that the set has had a cluster. */
  hasHadCluster(): Promise<boolean>;
  /** Never rejects. */
  greet(number: number): Promise<Heard>;
  /** Both resolve when this machine has the directory of a member. */
  found(): Promise<void>;
  join(through: readonly Heard[]): Promise<void>;
}

export type EntryWait =
  | { readonly kind: 'surplus'; readonly size: number }
  /** Machine 0 founds. */
  | { readonly kind: 'founder' }
  /** These machines, perhaps this one too, may have a cluster's data. */
  | { readonly kind: 'others'; readonly greetings: readonly Greeting[] }
  | { readonly kind: 'dataLost' };

export class SetEntry<Heard extends Greeting> {
  private readonly ports: EntryPorts<Heard>;
  private isEntering = false;

  constructor(ports: EntryPorts<Heard>) {
    this.ports = ports;
  }

  /** The answer to the other machines. A cluster may have admitted this machine before its directory shows that. */
  get state(): MachineState {
    if (this.isEntering) return 'used';
    return this.ports.wasRemoved ? 'removed' : 'new';
  }

  /** Resolves to undefined when this machine is a member. Otherwise call it again, also after a rejection. */
  async step(): Promise<EntryWait | undefined> {
    const { ports } = this;
    assert(!this.isEntering, 'MS1: a machine enters once');
    const size = await ports.size();
    if (ports.number >= size) return { kind: 'surplus', size };
    const others = await greetOthers(ports, size);
    const serving = others.filter(({ state }) => state === 'serving');
    if (serving.length > 0) return await this.enter(() => ports.join(serving));
    const all = [{ number: ports.number, state: this.state }, ...others];
    const greetings = all.filter(({ state }) => state !== 'new');
    if (greetings.length > 0) return { kind: 'others', greetings };
    if (!ports.restores && (await ports.hasHadCluster())) return { kind: 'dataLost' };
    return ports.number === 0 ? await this.enter(() => ports.found()) : { kind: 'founder' };
  }

  private async enter(work: () => Promise<void>): Promise<undefined> {
    this.isEntering = true;
    try {
      await work();
    } catch (error) {
      this.isEntering = false;
      throw error;
    }
  }
}

export function greetOthers<Heard extends Greeting>(
  ports: Pick<EntryPorts<Heard>, 'number' | 'greet'>,
  size: number,
): Promise<Heard[]> {
  const others = Array.from({ length: size }, (_, number) => number).filter((one) => one !== ports.number);
  return Promise.all(others.map((number) => ports.greet(number)));
}
