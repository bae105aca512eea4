/** A made-up tree of a thousand observers, with some of every state. */
import { listedIn } from '../../src/services/health/observer-list.ts';

export const ODD_NAME = '<img src=x>\x1b[2J';

export const roster = Array.from({ length: 1_000 }, (_, at) => ({
  id: `id${at}`,
  life: 0,
  name: at === 900 ? ODD_NAME : `web-${at}`,
  zone: `zone-${at % 20}`,
  peerUrls: [],
  clientUrls: [],
  keptMs: 0,
}));

export const MANY_OBSERVERS = listedIn({
  members: ['m1', 'm2', 'm3'].map((name) => ({ id: name, name })),
  roster,
  sightings: roster.slice(0, 900).map(({ id }, at) => ({
    id,
    parent: at < 20 ? `m${2 + (at % 2)}` : `id${at < 600 ? at % 20 : 20 + (at % 30)}`,
    level: at < 20 ? 1 : at < 600 ? 2 : 3,
    lag: at % 100 === 99 ? 100 * at : at % 7,
    hasLeader: at !== 500,
    version: 7,
    trouble:
      at % 10 === 3 ? JSON.stringify({ problem: `It has ${at} MiB free.`, remedy: `Mend ${at % 70}.` }) : '',
  })),
  absent: roster.slice(900, 999).map(({ id }) => id),
});
