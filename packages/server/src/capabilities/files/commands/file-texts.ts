/** Sizes, times and keys as `synod files` prints and reads them. */

const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];

export function sizeText(bytes: number): string {
  const unit = Math.floor(Math.log2(Math.max(1, bytes)) / 10);
  return `${unit === 0 ? bytes : (bytes / 1024 ** unit).toFixed(1)} ${UNITS[unit]}`;
}

/** `GB` counts in thousands. `G` and `GiB` count in 1,024s. */
export function bytesOf(text: string): number | undefined {
  const [, count, prefix = '', unit] = /^(\d+(?:\.\d+)?) ?([KMGT]?)(IB|B|)$/.exec(text.toUpperCase()) ?? [];
  if (count === undefined) return undefined;
  return Math.round(Number(count) * (unit === 'B' ? 1000 : 1024) ** ['', 'K', 'M', 'G', 'T'].indexOf(prefix));
}

export function timeText(timeMs: number): string {
  return new Date(timeMs).toISOString().replace(/\.\d+/, '');
}

/** Keys come from other users, and must not control the terminal. */
export function keyText(key: string): string {
  return key.replace(/\p{Cc}/gu, (sign) => `\\x${sign.charCodeAt(0).toString(16).padStart(2, '0')}`);
}
