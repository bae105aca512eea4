/** What a member does for namespaces before they serve: tries their ports, and takes in those that are restored. */

import { namespacesModule } from '@synod/coordination/namespaces/namespaces-module.ts';
import type { Listener } from '../../host/listeners.ts';
import { PORT_HOLD_MS } from './limits.ts';
import { NamespaceFilling } from './namespace-filling.ts';
import type { ManagingParts } from './namespace-parts.ts';
import { openNamespacePort, type PortPlace } from './namespace-port.ts';
import type { FoundingQuestion } from './namespace-questions.ts';

export class NewNamespaces {
  private readonly around: ManagingParts;
  /** By group: the restores that this member takes in. */
  private readonly fillings = new Map<string, NamespaceFilling>();
  /** By the namespace's port. */
  private readonly heldPorts = new Map<number, Listener>();
  private isEnding = false;

  constructor(around: ManagingParts) {
    this.around = around;
  }

  /** Calls off the restores of namespaces that were deleted. */
  review(): void {
    const records = this.around.cluster.state(namespacesModule);
    for (const [group, filling] of this.fillings) {
      if (records.inGroup(group)?.stage === 'filling') continue;
      void filling.callOff();
      this.fillings.delete(group);
    }
  }

  async answer(question: FoundingQuestion): Promise<unknown> {
    if (question.kind === 'holdPort') return await this.holdPort(question);
    if (question.kind === 'releasePort') return this.releasePort(question.port);
    const filling = this.fillings.get(question.group) ?? new NamespaceFilling(this.around, question);
    this.fillings.set(question.group, filling);
    return await filling.take(question);
  }

  async stop(): Promise<void> {
    this.isEnding = true;
    for (const port of this.heldPorts.keys()) this.releasePort(port);
    await Promise.all([...this.fillings.values()].map((filling) => filling.callOff()));
  }

  /** Members that share a machine hold it at the same time, and so find out that they cannot both have it. */
  private async holdPort(place: PortPlace): Promise<string | null> {
    try {
      const listener = await openNamespacePort(this.around, place, (socket) => socket.destroy());
      this.heldPorts.set(place.port, listener);
      setTimeout(() => listener.close(), this.isEnding ? 0 : PORT_HOLD_MS).unref();
      return null;
    } catch (error) {
      return (error as Error).message;
    }
  }

  private releasePort(port: number): void {
    this.heldPorts.get(port)?.close();
    this.heldPorts.delete(port);
  }
}
