/** Light or dark: as the system says, until the visitor chooses. */
import { useWindowValue } from './window-value.ts';

const STORED = 'synod-theme';
const CHANGED = 'schemechange';
const system = matchMedia('(prefers-color-scheme: dark)');

const systemScheme = (): string => (system.matches ? 'dark' : 'light');
const scheme = (): string => localStorage.getItem(STORED) ?? systemScheme();

export function restoreScheme(): void {
  system.addEventListener('change', apply);
  apply();
}

export function switchScheme(): void {
  const other = scheme() === 'dark' ? 'light' : 'dark';
  if (other === systemScheme()) localStorage.removeItem(STORED);
  else localStorage.setItem(STORED, other);
  apply();
}

export function useScheme(): string {
  return useWindowValue(CHANGED, scheme);
}

function apply(): void {
  document.documentElement.dataset['theme'] = scheme();
  dispatchEvent(new Event(CHANGED));
}
