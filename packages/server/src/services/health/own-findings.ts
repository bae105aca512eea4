/** What only a member itself can find out: its certificates, its passphrases, its disk, and the checks that its parts have added. */
import { accessKeysModule } from '@synod/coordination/access-keys/access-keys-module.ts';
import { setupModule } from '@synod/coordination/setup/setup-module.ts';
import { counted } from '@synod/dashboard/text/quantities.ts';
import { isPublicLine } from '../../base/flags/passphrase-file.ts';
import { degraded, failure, type HealthCheck, type HealthFinding, warning } from '../../host/health.ts';
import type { Host } from '../../host/host.ts';
import { isServiceFailure, read } from '../../host/service-calls.ts';
import { currentPassphrases, openSecret } from '../access-keys/secret-seal.ts';
import { certificateFindings } from './certificate-findings.ts';

export function ownFindings(host: Host, triesWrites = false): Promise<HealthFinding[]> {
  const { clientTls, peerTls } = host.config;
  return findingsOf(
    [
      () => certificateFindings([clientTls, peerTls], Date.now()),
      () => sealedKeys(host),
      () => publicPassphrases(host),
      () => slowDisk(host),
      ...host.checks.ofMember,
    ],
    triesWrites,
  );
}

/** A check that throws must not hide the others' findings. */
export async function findingsOf(
  checks: readonly HealthCheck[],
  triesWrites = false,
): Promise<HealthFinding[]> {
  const run = async (check: HealthCheck) => {
    try {
      return await check(triesWrites);
    } catch (error) {
      return failure(`A check failed: ${(error as Error).message}.`, 'See the log of the member.');
    }
  };
  return (await Promise.all(checks.map(run))).flat();
}

function slowDisk({ health }: Host): HealthFinding[] {
  const trouble = health.diskTrouble();
  if (trouble === undefined) return [];
  return [
    degraded(
      `Its disk is slow, so it fails \`/readyz\`: ${trouble}.`,
      'Take other work off the disk, or replace it. The member is ready again by itself.',
    ),
  ];
}

async function publicPassphrases({ service, config }: Host): Promise<HealthFinding[]> {
  if (!currentPassphrases(config.accessKeyPassphrases).some(isPublicLine)) return [];
  // After a rotation, the old lines only open older backups.
  if (config.isManaged && (await read(service, setupModule, false, ({ setup }) => setup?.rotation)))
    return [];
  return [
    warning(
      'Its key file has a line that is no secret, such as a heading or a public key. Access keys may be encrypted with that line.',
      config.isManaged
        ? 'Run `synod secrets rotate`.'
        : 'Put the output of `openssl rand -hex 32` first in `--access-key-file`, restart the members, replace the access keys, and remove the other lines.',
    ),
  ];
}

async function sealedKeys({ service, config }: Host): Promise<HealthFinding[]> {
  // A witness checks no signatures.
  if (config.isWitness) return [];
  const passphrases = currentPassphrases(config.accessKeyPassphrases);
  const count = await read(
    service,
    accessKeysModule,
    false,
    ({ byId }) => [...byId.values()].filter((key) => openSecret(passphrases, key) === undefined).length,
  );
  if (isServiceFailure(count) || count === 0) return [];
  // A member without a passphrase may have no port for clients that sign.
  const found = passphrases.length === 0 ? warning : failure;
  return [
    found(
      `It cannot decrypt ${counted(count, 'access key')}, so it refuses requests that are signed with one.`,
      'Give all members the same `--access-key-file`, or run `synod access-key delete`.',
    ),
  ];
}
