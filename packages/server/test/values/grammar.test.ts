/** Local times, summer time and abbreviations, and that Synod reads whatever it prints. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as dashboard from '@synod/dashboard/text/quantities.ts';
import { mebibytes } from '@synod/runtime/volume/volume-space.ts';
import { exactDurationText, parseDuration } from '../../src/base/values/durations.ts';
import { localTimeText, parseMoment, timeText } from '../../src/base/values/moments.ts';
import { parseSize, sizeText } from '../../src/base/values/sizes.ts';
import * as etcdctl from '../../src/cli/client/writers/go-formats.ts';

const nowMs = Date.parse('2027-03-28T22:30:00Z');

/** The moment in UTC, or the problem, followed by the warnings. */
function understood(text: string, zone?: string): string {
  const said: string[] = [];
  const moment = parseMoment(text, { nowMs, zone, warn: (message) => said.push(message) });
  return [typeof moment === 'string' ? moment : timeText(moment.timeMs), ...said].join(' ');
}

for (const given of ['by TZ', 'as the browser’s'])
  test(`local times are those of the zone, given ${given}`, () => {
    process.env['TZ'] = given === 'by TZ' ? 'Europe/Berlin' : 'America/Chicago';
    const inBerlin = (text: string) => understood(text, given === 'by TZ' ? undefined : 'Europe/Berlin');
    for (const [text, time] of Object.entries({
      '10m ago': '2027-03-28T22:20:00Z',
      '01:30:00 ago': '2027-03-28T21:00:00Z',
      '2 Days ago': '2027-03-26T22:30:00Z',
      '0:05': '2027-03-28T22:05:00Z',
      today: '2027-03-28T22:00:00Z',
      yesterday: '2027-03-27T23:00:00Z',
      'Yesterday 18:00:30': '2027-03-28T16:00:30Z',
      '2027-03-01 24:00': '2027-03-01T23:00:00Z',
      '2027-03-01 12:30 AM': '2027-02-28T23:30:00Z',
      '2027-03-01T12:00:00,5+0200': '2027-03-01T10:00:00.500Z',
      'Sun Oct 25 02:30:00 CEST 2026': '2026-10-25T00:30:00Z',
      'Sun Oct 25 02:30:00 CET 2026': '2026-10-25T01:30:00Z',
    }))
      assert.equal(inBerlin(text), time, text);
    assert.match(
      inBerlin('2026-10-25 02:30'),
      /^2026-10-25T00:30:00Z .* repeats .* 2026-10-25T02:30:00\+02:00, .* or 2026-10-25T02:30:00\+01:00$/,
    );
    assert.match(
      inBerlin('2027-03-28 02:30'),
      /^2027-03-28T01:30:00Z .* skips .* 2027-03-28T02:30:00\+01:00,/,
    );
    assert.match(inBerlin('00:10:00'), /^2027-03-28T22:10:00Z .* or "00:10:00 ago"$/);
    assert.match(inBerlin('1M ago'), /^2027-03-28T22:29:00Z M has two meanings/);
    for (const text of ['2026-07-01 12:00 CET', '2027-01-06 12:00 CST'])
      assert.match(inBerlin(text), /not the local one at that time/, text);
    for (const text of ['', ' ', '0', 'UTC', '-5m', '12:', '25:00', '13:00 PM', '9:60', '1969-12-31'])
      assert.match(inBerlin(text), /is no moment/, text);
  });

test('an abbreviation means what it means in the local zone', () => {
  for (const [zone, text, time] of [
    ['Asia/Shanghai', '2027-01-06 12:00 CST', '2027-01-06T04:00:00Z'],
    ['America/Chicago', '2027-01-06 12:00 CST', '2027-01-06T18:00:00Z'],
    ['Asia/Kolkata', '2027-01-06 12:00 IST', '2027-01-06T06:30:00Z'],
    ['Europe/Dublin', '2026-07-06 12:00 IST', '2026-07-06T11:00:00Z'],
    ['America/St_Johns', '2026-07-06 12:00 NDT', '2026-07-06T14:30:00Z'],
  ] as const)
    assert.equal(understood(text, zone), time, zone);
});

test('Synod reads the sizes, durations and moments that it prints', () => {
  process.env['TZ'] = 'America/St_Johns';
  const assertNear = (text: string, read: number | undefined, value: number, share: number): void =>
    assert.ok(Math.abs(read! - value) <= share * value, `${text} is read as ${read}, not ${value}`);
  for (let value = 1; value < 2 ** 50; value = Math.ceil(value * 1.013)) {
    for (const print of [sizeText, dashboard.bytesText, ...(value > 2 ** 20 ? [mebibytes] : [])])
      assertNear(print(value), parseSize(print(value)), value, 0.05);
    const decimal = etcdctl.sizeText(value);
    assertNear(decimal, parseSize(decimal, { hasDecimalUnits: true }), value, 0.06);
    const ms = value / 1000;
    assert.equal(parseDuration(exactDurationText(value)), value);
    for (const print of [etcdctl.goDuration, dashboard.millisecondsText, exactDurationText])
      assertNear(print(ms), parseDuration(print(ms)), ms, 0.05);
    const age = dashboard.durationText(value);
    assertNear(age, parseDuration(age), 1000 * value, 0.34);
  }
  for (let timeMs = Date.UTC(2026, 0, 1, 0, 0, 7); timeMs < nowMs; timeMs += 1_000_003_000)
    for (const text of [
      timeText(timeMs),
      localTimeText(timeMs),
      new Date(timeMs).toISOString(),
      // As the dashboard, in browsers that speak English.
      ...['en-US', 'en-GB'].map((locale) =>
        new Date(timeMs).toLocaleString(locale, { dateStyle: 'medium', timeStyle: 'medium' }),
      ),
    ])
      assert.equal(understood(text), timeText(timeMs), text);
});
