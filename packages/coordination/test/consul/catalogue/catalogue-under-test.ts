/** A machine that has agreed on the catalogue's cluster version, with shorthand for its commands. */
import {
  type Catalogue,
  type CatalogueCommand,
  type CatalogueResult,
  type CatalogueStep,
  catalogueModule,
} from '@synod/coordination';
import { MachineUnderTest } from '../../machine/machine-under-test.ts';

type WithoutModule<Command> = Command extends unknown ? Omit<Command, 'module'> : never;

export class CatalogueUnderTest {
  readonly subject = new MachineUnderTest();

  constructor() {
    this.subject.run({ module: 'versions', kind: 'raise', version: 2 });
  }

  get catalogue(): Catalogue {
    return this.subject.machine.state(catalogueModule);
  }

  run(command: WithoutModule<CatalogueCommand>): CatalogueResult {
    const [result] = this.subject.run({ module: 'catalogue', ...command } as CatalogueCommand);
    return result as CatalogueResult;
  }

  change(...steps: CatalogueStep[]): CatalogueResult {
    return this.run({ kind: 'change', steps });
  }
}
