/** Finds out what this machine lets a run do, by trying each thing. */
import { globSync } from 'node:fs';
import { EARLIER_RELEASES } from '../../harness/earlier-release.ts';
import { installDebianPackages, isOnPath, succeeds } from '../../harness/install.ts';
import { UNSHARE } from '../../harness/namespaces.ts';

export const findLibfaketime = (): string | undefined =>
  globSync('/usr/{lib,lib64,lib/*,local/lib}/faketime/libfaketimeMT.so.1')[0];
export const RELEASED_COMMIT = Object.values(EARLIER_RELEASES).at(-1)!;

const NAMESPACES_PROBE = `mount -t tmpfs tmpfs /run; ip netns add probe; ip netns exec probe true
  ip link add hub type bridge; ip link add near type veth peer name far netns probe`;
const NFTABLES_PROBE = `nft 'table ip probe { chain in { type filter hook input priority 0;
  numgen random mod 2 0 counter meta l4proto tcp reject with tcp reset; }; }'`;
/** strace attaches to its parent, which needs the same permission as attaching to a member. */
const STRACE_PROBE = `strace -p $$ -e inject=chdir:error=EIO &
  for attempt in $(seq 50); do cd / || exit 0; sleep 0.1; done; exit 1`;

const succeedsIsolated = (script: string): boolean => succeeds([...UNSHARE, 'sh', '-ec', script]);

export const ABILITIES = {
  namespaces: {
    needs: 'unshare, iproute2, and root or user namespaces',
    isPresent: () => succeedsIsolated(NAMESPACES_PROBE),
  },
  nftables: {
    needs: 'nftables and network namespaces',
    isPresent: () => succeedsIsolated(`${NAMESPACES_PROBE}\n${NFTABLES_PROBE}`),
  },
  strace: {
    needs: 'strace, and permission to attach to a process',
    isPresent: () => succeeds(['strace', '-V']) && succeeds(['sh', '-c', STRACE_PROBE]),
  },
  faketime: { needs: 'libfaketime', isPresent: () => findLibfaketime() !== undefined },
  release: {
    needs: `commit ${RELEASED_COMMIT} (git fetch --unshallow)`,
    isPresent: () => succeeds(['git', 'cat-file', '-e', RELEASED_COMMIT]),
  },
} as const;

export type Ability = keyof typeof ABILITIES;

export function installTools(): void {
  installDebianPackages([
    [isOnPath('ip'), 'iproute2'],
    [isOnPath('nft'), 'nftables'],
    [isOnPath('strace'), 'strace'],
    [findLibfaketime() !== undefined, 'faketime'],
  ]);
}

export function detectAbilities(): Ability[] {
  return (Object.keys(ABILITIES) as Ability[]).filter((name) => ABILITIES[name].isPresent());
}
