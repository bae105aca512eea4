/** What people paste, and what it means. The tests try each spelling at every flag, setting and option of its kind. */

const [MIB, GIB] = [2 ** 20, 2 ** 30];
const [MINUTE, HOUR, DAY] = [60_000, 3_600_000, 86_400_000];

/** Bytes. With a third entry, it has two meanings, and the warning names this spelling. */
export const SIZES: readonly (readonly [text: string, bytes: number, plainer?: string])[] = [
  ['536870912', 512 * MIB],
  ['536_870_912', 512 * MIB],
  ['0x20000000', 512 * MIB],
  ['536,870,912 bytes', 512 * MIB],
  ['536870912B', 512 * MIB],
  ['8GiB', 8 * GIB],
  ['8gib', 8 * GIB],
  ['8Gi', 8 * GIB],
  ['1.5 GiB', 1.5 * GIB],
  ['1,5\u00a0GiB', 1.5 * GIB],
  ['\u202f512\u202fMiB ', 512 * MIB],
  ['1e9', 1e9],
  ['8.589934592e+09', 8 * GIB],
  ['8GB', 8 * GIB, '8GiB'],
  ['512 MB', 512 * MIB, '512MiB'],
  ['524288kB', 512 * MIB, '524288KiB'],
  ['500M', 500 * MIB, '500MiB'],
  ['1,023 MiB', 1023 * MIB, '1023'],
];
export const NO_SIZES = [
  'big',
  'GiB',
  '8 gigs',
  '-8GiB',
  '1.2.3GiB',
  '1 024 MiB',
  '8GiB 2MiB',
  '1e99',
  '5m0s',
];

/** Milliseconds. */
export const DURATIONS: readonly (readonly [text: string, milliseconds: number])[] = [
  ['9s', 9_000],
  ['9000ms', 9_000],
  ['0,15\u00a0min', 9_000],
  ['00:00:09', 9_000],
  ['1.1m', 66_000],
  ['5min', 5 * MINUTE],
  ['2 Hours, 5 minutes', 125 * MINUTE],
  ['1h30m', 90 * MINUTE],
  ['1h 30m', 90 * MINUTE],
  ['01:30:00', 90 * MINUTE],
  ['1h0m0s', HOUR],
  ['1 day', DAY],
  ['1 day 01:30:00', DAY + 90 * MINUTE],
  ['1.5d', 36 * HOUR],
  ['2d3h', 51 * HOUR],
  ['7d', 7 * DAY],
  ['2w', 14 * DAY],
];
export const NO_DURATIONS = ['soon', 'h', '1 mon', '1M', '1y', '01:30', '01:61:00', '1h30', '5s!', '8GiB'];

export const ZONE = 'Asia/Tokyo';
/** Each is 2021-01-06 at noon in that zone. */
export const MOMENTS: readonly string[] = [
  '2021-01-06T03:00Z',
  '2021-01-06t03:00:00.000z',
  '2021-01-06T12:00:00+09:00',
  '2021-01-06T12+09:00',
  '2021-01-06T12:00:00,000000000+09:00',
  '2021-01-06 12:00:00.000123+09',
  '2021-01-06 12:00:00.000 JST',
  '2021-01-06 12:00:00 +0900 JST',
  '2021-01-06\u00a008:30\u00a0+0530',
  '2021-01-05 22:00 \u221205:00',
  '2021-01-06 03:00 UTC',
  '2021-01-06T03:00:00.000Z (revision 8120)',
  '20210106T030000.000Z-0123456789ab',
  'Wed Jan  6 12:00:00 JST 2021',
  'Wed Jan  6 03:00:00 AM UTC 2021',
  'Wed Jan  6 07:00:00 +04 2021',
  'Wed 06 Jan 2021 12:00:00 PM JST',
  'Wed  6 Jan 03:00:00 GMT 2021',
  'Wed, 06 Jan 2021 12:00:00 +0900',
  'Wed Jan 6 12:00:00 2021 +0900',
  'Wed Jan 06 2021 12:00:00 GMT+0900 (Japan Standard Time)',
  '@1609902000',
];
/** The same moment, but only in that zone. */
export const LOCAL_MOMENTS = ['2021-01-06 12:00', 'Jan 6, 2021, 12:00:00\u202fPM', '6 Jan 2021, 12:00:00'];
export const NO_MOMENTS: readonly (readonly [text: string, problem: RegExp])[] = [
  ['2021-02-30', /no day 2021-02-30/],
  ['30 Feb 2021 12:00 UTC', /no day 2021-02-30/],
  ['Thu, 06 Jan 2021 12:00:00 +0900', /another day of the week/],
  ['2021-01-06 12:00 IST', /IST.*its offset, such as \+09:00/],
  ['Wed Jan  6 12:00:00 CST 2021', /CST.*its offset/],
  ...['10 ago', '1 month ago', '2021-01-06T25:00Z', '06/01/2021', '@9e99', '9999w ago'].map(
    (text) => [text, /is no moment: give an age/] as const,
  ),
];
