/** The commands of four letters that operators send as the first bytes of a connection: `echo srvr | nc localhost 2181`. */
import type { TreeReading } from '@synod/coordination/tree/tree-reading.ts';
import type { ClientConnection } from '../connection/client-connection.ts';
import { shortName } from '../records/opcodes.ts';
import type { ZooKeeperSettings } from '../settings/settings.ts';
import {
  configurationFacts,
  environmentFacts,
  hexOf,
  SERVER_VERSION,
  type ServerFacts,
  shown,
} from './server-facts.ts';

type Word = (facts: ServerFacts, tree: TreeReading, settings: ZooKeeperSettings) => string;

const NOT_SERVING = 'This ZooKeeper instance is not currently serving requests\n';

/** Answers the word, or returns false if it is none. */
export function answerWord(
  word: string,
  facts: ServerFacts,
  settings: ZooKeeperSettings,
  done: (text: string) => void,
): boolean {
  const answer = WORDS.get(word);
  if (answer === undefined) return false;
  const { allowedWords } = settings;
  if (allowedWords !== 'all' && !allowedWords.has(word))
    done(`${word} is not executed because it is not in the whitelist.\n`);
  else if (word === 'ruok') done('imok');
  else if (word !== 'envi' && !facts.isServing(settings)) done(word === 'isro' ? 'null' : NOT_SERVING);
  else
    facts.describe(
      (tree) => answer(facts, tree, settings),
      (text) => done(text ?? NOT_SERVING),
    );
  return true;
}

const lines = (...given: readonly string[]): string => given.map((line) => `${line}\n`).join('');

const srvr: Word = (facts, tree) => lines(`Zookeeper version: ${SERVER_VERSION}`) + serverLines(facts, tree);

function serverLines(facts: ServerFacts, tree: TreeReading): string {
  const { traffic, connections } = facts.sources;
  return lines(
    `Latency min/avg/max: ${Math.round(traffic.minMs)}/${traffic.averageMs.toFixed(4)}/${Math.round(traffic.maxMs)}`,
    `Received: ${traffic.received}`,
    `Sent: ${traffic.sent}`,
    `Connections: ${connections.size}`,
    `Outstanding: ${facts.outstanding}`,
    `Zxid: ${hexOf(tree.zxid)}`,
    `Mode: ${facts.mode}`,
    `Node count: ${tree.znodeCount}`,
  );
}

function connectionStart({ socket, outstanding, traffic }: ClientConnection): string {
  const { remoteAddress, remotePort } = socket;
  return ` /${remoteAddress}:${remotePort}[1](queued=${outstanding},recved=${traffic.received},sent=${traffic.sent}`;
}

const stat: Word = (facts, tree) =>
  lines(
    `Zookeeper version: ${SERVER_VERSION}`,
    'Clients:',
    ...[...facts.sources.connections].map((connection) => `${connectionStart(connection)})`),
    '',
  ) + serverLines(facts, tree);

const cons: Word = ({ sources }) =>
  lines(
    ...[...sources.connections].map((connection) => {
      const { session, lastOpcode, establishedMs, sessionTimeoutMs, lastXid, lastZxid, traffic } = connection;
      const ms = (value: number): number => Math.round(value);
      return `${connectionStart(connection)},sid=${hexOf(session)},lop=${lastOpcode === undefined ? 'NA' : shortName(lastOpcode)},est=${establishedMs},to=${sessionTimeoutMs},lcxid=${hexOf(lastXid >>> 0)},lzxid=${hexOf(lastZxid)},lresp=${traffic.lastAnswerMs},llat=${ms(traffic.lastMs)},minlat=${ms(traffic.minMs)},avglat=${ms(traffic.averageMs)},maxlat=${ms(traffic.maxMs)})`;
    }),
    '',
  );

const mntr: Word = (facts, tree) =>
  lines(...Object.entries(facts.monitor(tree)).map(([key, value]) => `zk_${key}\t${value}`));

const dump: Word = ({ sources }, tree) => {
  const sessions = [...tree.sessions()];
  const ephemerals = [...tree.ephemerals()];
  return lines(
    'SessionTracker dump:',
    `Global Sessions(${sessions.length}):`,
    ...sessions.map(({ id, timeoutMs }) => `${hexOf(id)}\t${timeoutMs}ms`),
    'ephemeral nodes dump:',
    `Sessions with Ephemerals (${ephemerals.length}):`,
    ...ephemerals.flatMap(({ session, paths }) => [
      `${hexOf(session)}:`,
      ...Array.from(paths, (path) => `\t${shown(path)}`),
    ]),
    'Connections dump:',
    ...[...sources.connections].map((connection) => `${connectionStart(connection)})`),
  );
};

const wchs: Word = ({ sources: { watches } }) =>
  lines(
    `${watches.watcherCount} connections watching ${watches.pathCount} paths`,
    `Total watches:${watches.count}`,
  );

const wchc: Word = ({ sources: { watches, connections } }) =>
  lines(
    ...[...connections].flatMap((connection) => {
      const paths = [...watches.pathsOf(connection)];
      return paths.length === 0
        ? []
        : [hexOf(connection.session), ...paths.map((path) => `\t${shown(path)}`)];
    }),
    '',
  );

const wchp: Word = ({ sources: { watches } }) =>
  lines(
    ...[...watches.paths()].flatMap(([path, watchers]) => [
      shown(path),
      ...[...watchers].map(({ session }) => `\t${hexOf(session)}`),
    ]),
    '',
  );

const conf: Word = (facts, _, settings) =>
  lines(...Object.entries(configurationFacts(facts, settings)).map(([name, value]) => `${name}=${value}`));

const envi: Word = () =>
  lines('Environment:', ...Object.entries(environmentFacts()).map(([name, value]) => `${name}=${value}`));

/** Of this member's store, which has no files of ZooKeeper. */
const dirs: Word = ({ sources }) =>
  lines(`datadir_size: ${sources.service.status().storeBytes}`, 'logdir_size: 0');

const srst: Word = ({ sources }) => {
  sources.traffic.reset();
  return 'Server stats reset.\n';
};

const crst: Word = ({ sources }) => {
  for (const { traffic } of sources.connections) traffic.reset();
  return 'Connection stats reset.\n';
};

export const WORDS: ReadonlyMap<string, Word> = new Map<string, Word>([
  ['ruok', () => 'imok'],
  ['isro', ({ mode }) => (mode === 'read-only' ? 'ro' : 'rw')],
  ['srvr', srvr],
  ['stat', stat],
  ['mntr', mntr],
  ['conf', conf],
  ['cons', cons],
  ['dump', dump],
  ['wchs', wchs],
  ['wchc', wchc],
  ['wchp', wchp],
  ['envi', envi],
  ['dirs', dirs],
  ['srst', srst],
  ['crst', crst],
]);
