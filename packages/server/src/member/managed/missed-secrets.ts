/**
 * How a member that has missed a rotation gets the new setup from another one, without a quorum (MC16). The old disk can impersonate
 * either side in TLS. So the question has no secret, and the answer is sealed with the newest line of `cluster.key`.
 */
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import type { MemberFacts } from '@synod/coordination';
import type { MissedSecrets } from '@synod/coordination/control/rotation/member-keys.ts';
import { shortAnswerTo } from '@synod/network/http1/short-answer.ts';
import { sendText } from '@synod/network/http1/text-answers.ts';
import { hostOf, portOf } from '@synod/network/sockets/socket-url.ts';
import type { Host } from '../../host/host.ts';
import { currentPassphrases, openSecret, sealSecret } from '../../services/access-keys/secret-seal.ts';
import { hostAndPort, PEER_OFFSET } from './managed-config.ts';
import type { MemberHome } from './member-home.ts';
import { rotationAt } from './member-secrets.ts';

/** The number is the version of the format. */
export const MISSED_PATH = '/sealed-setup-1';
/** A witness has no port for clients. The operator copies its `setup.json` to this name instead. */
const COPIED_SETUP = 'newer-setup.json';
const ANSWER_MS = 3_000;
const ANSWER_LENGTH_MAX = 8 * 1024 * 1024;

export function serveMissedSecrets(host: Host, home: MemberHome): void {
  host.routes.add({
    method: 'GET',
    path: MISSED_PATH,
    handler(_, response, { query: nonce }) {
      // A key that no rotation has drawn may be one that can be guessed.
      if (rotationAt(home) === undefined) return sendText(response, 404, 'the secrets were never rotated\n');
      const { passphrases, record } = home;
      const missed: MissedSecrets = { setup: record.setup, passphrases };
      sendText(response, 200, sealSecret(passphrases[0]!, ownerOf(host, nonce), JSON.stringify(missed)));
    },
  });
}

/** Resolves to the answers that this key opens. */
export async function askForMissedSecrets(
  host: Host,
  home: MemberHome,
  members: readonly MemberFacts[],
  key: string,
): Promise<MissedSecrets[]> {
  const ask = async (url: string): Promise<MissedSecrets[]> => {
    const nonce = randomBytes(16).toString('hex');
    const options = { rejectUnauthorized: false, agent: false, signal: AbortSignal.timeout(ANSWER_MS) };
    const answer = await shortAnswerTo(get(`${url}${MISSED_PATH}?${nonce}`, options), ANSWER_LENGTH_MAX);
    const text = openSecret([key], { ...ownerOf(host, nonce), sealedSecret: answer.text });
    return text === undefined ? [] : [JSON.parse(text)];
  };
  // A young member may not have stored the list yet.
  const firstPeers = home.record.firstStart['initial-cluster']?.match(/https:[^,]+/g) ?? [];
  const urls = [...members.flatMap(({ peerUrls }) => peerUrls), ...firstPeers]
    .map((url) => `https://${hostAndPort(hostOf(url), portOf(url) - PEER_OFFSET)}`)
    .concat(members.flatMap(({ clientUrls }) => clientUrls));
  // A member that is down has no answer.
  const answers = (await Promise.all([...new Set(urls)].map((url) => ask(url).catch(() => [])))).flat();
  const copied = join(home.directory, COPIED_SETUP);
  if (answers.length > 0 || !existsSync(copied)) return answers;
  const { setup } = JSON.parse(readFileSync(copied, 'utf8'));
  return [{ setup, passphrases: currentPassphrases(host.config.accessKeyPassphrases) }];
}

/** The nonce keeps an earlier answer from being played again. A restored copy has the key, and another id. */
function ownerOf({ service }: Host, nonce: string) {
  return { id: `setup of ${service.clusterId}`, user: nonce };
}
