/**
 * Keeps a member's two certificates valid. The member signs them itself, so it needs no quorum for it, however long it was off (MC3).
 * Every port reads the files again at its next connection.
 */
import { dirname } from 'node:path';
import type { ClusterSetup } from '@synod/coordination/setup/setup-module.ts';
import { makeDirectory, writeWhole } from '@synod/network/files/durable-files.ts';
import { issue } from './authority.ts';
import { certificateSettings } from './cluster-settings.ts';
import { type MemberHome, writeIfChanged } from './member-home.ts';

/** Clients behind an agent reach a member under these. */
const LOCAL_HOSTS = ['localhost', '127.0.0.1', '::1'];

export class OwnCertificates {
  private readonly home: MemberHome;
  private last:
    | { readonly setup: ClusterSetup; readonly issuedMs: number; readonly dueMs: number }
    | undefined;

  constructor(home: MemberHome) {
    this.home = home;
  }

  /** The setup that the files follow. */
  get setup(): ClusterSetup | undefined {
    return this.last?.setup;
  }

  /** Renews after half the lifetime, a change of the setup, or a clock that went back. @returns whether it did @throws Error */
  renewIfDue(): boolean {
    const { last } = this;
    const { files, passphrases, record } = this.home;
    const { setup, name: commonName, address } = record;
    const nowMs = Date.now();
    if (last?.setup === setup && nowMs >= last.issuedMs && nowMs < last.dueMs) return false;
    const { lifetimeMs, hosts } = certificateSettings(setup.settings);
    const order = { commonName, lifetimeMs, hosts: [...new Set([address, ...LOCAL_HOSTS, ...hosts])] };
    makeDirectory(dirname(files.clients.own));
    for (const side of ['clients', 'members'] as const) {
      writeIfChanged(files[side].authority, setup[side].trusted.join(''));
      // As a client's certificate, it would name a user.
      writeWhole(
        files[side].own,
        issue(setup[side], passphrases, { ...order, use: side === 'clients' ? 'server' : undefined }),
      );
    }
    this.last = { setup, issuedMs: nowMs, dueMs: nowMs + lifetimeMs / 2 };
    return true;
  }
}
