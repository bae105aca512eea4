/** The reference's list of members, including removed ones. Written from the rules, not from the production code. */
import { type FailureReason, type MemberCommand, type MemberFacts, replacementId } from '@synod/coordination';

interface Listed extends MemberFacts {
  readonly isRemoved: boolean;
}

export class ReferenceMembers {
  private listed: readonly Listed[];

  constructor(founders: readonly MemberFacts[]) {
    this.listed = founders.map((founder) => ({ ...founder, isRemoved: false }));
  }

  get present(): MemberFacts[] {
    return this.listed
      .filter(({ isRemoved }) => !isRemoved)
      .map(({ isRemoved: _, ...facts }) => facts)
      .sort((a, b) => Number(a.id > b.id) - 0.5);
  }

  apply(command: MemberCommand): FailureReason | undefined {
    const { id } = command;
    const known = this.listed.find((one) => one.id === id);
    const isPresent = known?.isRemoved === false;
    const others = this.present.filter((one) => one.id !== id);
    if (command.kind === 'publish') {
      const { name, clientUrls, peerUrls } = command;
      if (known === undefined)
        this.put({ id, name, clientUrls, peerUrls, isLearner: false, isRemoved: false });
      else if (isPresent) this.put({ ...known, name, clientUrls });
      return undefined;
    }
    if (command.kind === 'retire') return undefined;
    if (command.kind === 'add' ? known?.isRemoved === true : !isPresent) return { code: 'memberNotFound' };
    if (command.kind === 'add' && isPresent) return { code: 'memberExists' };
    if (command.kind === 'add' || command.kind === 'update') {
      const taken = new Set(others.flatMap(({ peerUrls }) => peerUrls));
      if (command.peerUrls.some((url) => taken.has(url))) return { code: 'peerUrlExists' };
    }
    switch (command.kind) {
      case 'add': {
        const { peerUrls, isLearner, learnersMax } = command;
        if (isLearner && others.filter((one) => one.isLearner).length + 1 > learnersMax)
          return { code: 'tooManyLearners' };
        this.put({ id, name: '', clientUrls: [], peerUrls, isLearner, isRemoved: false });
        return undefined;
      }
      case 'remove':
        if (!known!.isLearner && others.every((one) => one.isLearner)) return { code: 'lastVoter' };
        this.put({ ...known!, isRemoved: true });
        return undefined;
      case 'replace':
        if (this.listed.some((one) => one.id === replacementId(id))) return { code: 'memberExists' };
        this.put({ ...known!, isRemoved: true });
        this.put({ ...known!, id: replacementId(id), name: '', clientUrls: [] });
        return undefined;
      case 'update':
        this.put({ ...known!, peerUrls: command.peerUrls });
        return undefined;
      case 'promote':
        if (!known!.isLearner) return { code: 'memberNotLearner' };
        this.put({ ...known!, isLearner: false });
        return undefined;
    }
  }

  private put(one: Listed): void {
    this.listed = [...this.listed.filter(({ id }) => id !== one.id), one];
  }
}
