/** The capabilities and ports that `synod dev --with` chooses. */
import { CAPABILITIES } from '../../capabilities/list.ts';
import type { DevPort, DevSupport } from '../../host/contract/capability.ts';

export const DEV_CHOICES: readonly string[] = CAPABILITIES.flatMap(({ name, dev }) => [
  name,
  ...dev.ports.filter(({ isOptional }) => isOptional).map((port) => port.name),
]).sort();

/** The chosen capabilities, each with only its chosen ports. */
export function chosenCapabilities(choices: readonly string[] = [], isObserver = false): DevSupport[] {
  return CAPABILITIES.flatMap(({ name, dev, isServedByObservers }) => {
    if (isObserver && !isServedByObservers) return [];
    const isChosen = (port: DevPort): boolean => choices.includes(name) || choices.includes(port.name);
    const ports = dev.ports.filter(isChosen);
    return ports.length === 0 ? [] : { ...dev, ports };
  });
}

/** For the help: a line for each capability that has ports. */
export function devPortLines(): string {
  return CAPABILITIES.filter(({ dev }) => dev.ports.length > 0)
    .map(({ name, dev }) => {
      const ports = dev.ports.map(({ flag, offset }) => `--${flag} at + ${offset}`);
      return `  ${name.padEnd(12)}${ports.join(', ')}`;
    })
    .join('\n');
}
