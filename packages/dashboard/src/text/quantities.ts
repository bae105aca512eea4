/** Numbers with their units, for the page and the terminal. A value that is not known is a dash. */

export const UNKNOWN = '–';

const BYTE_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];

export type QuantityText = (value: number | undefined) => string;

const orUnknown =
  (text: (value: number) => string): QuantityText =>
  (value) =>
    value === undefined ? UNKNOWN : text(value);

export const countText = orUnknown((count) => count.toFixed(0).replace(/\B(?=(\d{3})+$)/g, ','));

/** Only small numbers have decimals. */
export const decimalText = orUnknown((value) =>
  value < 10 ? String(Number(value.toPrecision(2))) : countText(value),
);

export const percentText = orUnknown((share) => `${decimalText(share * 100)} %`);

export const millisecondsText = orUnknown((ms) =>
  ms < 1000 ? `${decimalText(ms)} ms` : `${decimalText(ms / 1000)} s`,
);

export const bytesText = orUnknown((bytes) => {
  const power = Math.max(
    0,
    BYTE_UNITS.findLastIndex((_, at) => bytes >= 1024 ** at),
  );
  return `${decimalText(bytes / 1024 ** power)} ${BYTE_UNITS[power]}`;
});

export const durationText = orUnknown((seconds) => {
  const minutes = Math.floor(seconds / 60);
  const hours = Math.floor(minutes / 60);
  if (minutes < 2) return `${Math.max(0, Math.floor(seconds))} s`;
  if (hours < 2) return `${minutes} min`;
  return hours < 48 ? `${hours} h` : `${countText(Math.floor(hours / 24))} days`;
});

/** For a setting, which `durationText` would round. */
export const periodText = orUnknown((seconds) => {
  if (seconds === 0 || seconds % 60 !== 0) return `${countText(seconds)} s`;
  return seconds % 3600 === 0 ? `${countText(seconds / 3600)} h` : `${countText(seconds / 60)} min`;
});

/** For nouns whose plural ends in s. */
export function counted(count: number, noun: string): string {
  return `${countText(count)} ${noun}${count === 1 ? '' : 's'}`;
}

export function listText(names: readonly string[]): string {
  return names.length < 2 ? names.join('') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
}
