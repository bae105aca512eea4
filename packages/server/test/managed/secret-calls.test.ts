/** When a member refuses to begin a rotation of secrets. Whole rotations are in secrets.long.test.ts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RotationSteps } from '@synod/coordination/control/rotation/rotation-steps.ts';
import { ROTATION_VERSION } from '@synod/coordination/setup/setup-module.ts';
import type { OwnCall } from '../../src/host/own-calls.ts';
import { CLIENT_PORT } from '../../src/member/config/certificate-ports.ts';
import type { ClusterParts } from '../../src/member/managed/cluster-calls.ts';
import { secretActions } from '../../src/member/managed/secret-calls.ts';

function rotate({
  version = ROTATION_VERSION,
  authEnabled = true,
  rootSecret = 'a'.repeat(40),
  certificate = 'optional',
}) {
  const config = { clientTls: { certificatePorts: { [CLIENT_PORT]: certificate } } };
  const parts = { host: { clusterVersion: () => version, service: { authEnabled }, config } };
  const steps = { beginning: () => Promise.reject(new Error('it has begun')) };
  const actions = secretActions(parts as unknown as ClusterParts, steps as unknown as RotationSteps);
  return actions.rotate({ rootSecret, hasGrace: false }, {} as OwnCall);
}

test('no rotation begins that would give the new secrets away, or lock root out', async () => {
  await assert.rejects(rotate({}), /it has begun/);
  await assert.rejects(rotate({ version: ROTATION_VERSION - 1 }), /needs this release at every member/);
  await assert.rejects(rotate({ authEnabled: false }), /anybody could read the new secrets/);
  for (const rootSecret of ['', 'a'.repeat(39), `${'a'.repeat(40)}\n`, 'z'.repeat(40)])
    await assert.rejects(rotate({ rootSecret }), /40 hexadecimal digits/);
  await assert.rejects(rotate({ certificate: 'required' }), /this member requires one/);
});
