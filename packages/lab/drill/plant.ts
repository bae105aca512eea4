/** `node --import=plant.ts?NAME` builds a bug into the members of a drill. Shipped code knows nothing of it. */
import { editSources } from '../crash-images/source-edits.ts';

/** Each with the drill that it must fail. */
export const DRILL_BUGS = {
  // W6. The witness acts as any leader whose primary is gone.
  'witness-takes-over': {
    drill: 'lose-site',
    file: 'postgres/roles/steering.ts',
    find: 'const choices = others',
    replacement: `const { Reign } = await import('../reign/reign.ts');
      if (archive.state.primary === parts.self) return;
      if (archive.state.database) return void (await Reign.claim({ ...parts, clock: parts.changes.clock, listeners: new Set() }, archive.state.reign));
      $&`,
  },
  // A publish claims to need no room.
  'publish-ignores-floor': {
    drill: 'fill-disk',
    file: 'topics/topics-module.ts',
    find: 'isBulk: () => true,',
    replacement: 'spaceOf: () => 0,',
  },
  // Queues are refused for five seconds when they first move. Nothing is lost.
  'move-refuses': {
    drill: 'scale',
    file: 'broker/group-router.ts',
    find: 'const endMs =',
    replacement: `if (groups.hasPlacement(question.group) && clock.nowMs() < (this.untilMs ??= clock.nowMs() + 5_000))
      throw this.notServed(question.group);
      $&`,
  },
  // MC4. A chain does not lead to the former authority.
  'no-bridge': {
    drill: 'certificates',
    file: 'managed/authority.ts',
    find: 'certificate, ...bridges,',
    replacement: 'certificate,',
  },
  // MC5. A member restarts without asking the others.
  'restart-out-of-turn': {
    drill: 'settings',
    file: 'control/managed/restart-turn.ts',
    find: 'const self =',
    replacement: 'return true; $&',
  },
  // B13. A copy's store gets the original's rows as they are.
  'copy-keeps-secrets': {
    drill: 'copy',
    file: 'member/restore-copy.ts',
    find: 'if (DROPPED_TABLES.has(table))',
    replacement: 'if (table !== 62) return store.put(table, key, value); $&',
  },
  // PG17. The first primary of a restored database starts its workers at once.
  'restore-runs-subscriptions': {
    drill: 'copy',
    file: 'roles/standby.ts',
    find: 'this.unsettledProblem = await settle(',
    replacement: `this.isUnsettled = false;
      await this.restartAsPrimary('withWorkers', () => {});
      await new Promise((resolve) => setTimeout(resolve, 1_000));
      $&`,
  },
  // An import only makes its source read-only by default, which a client can override.
  'import-without-triggers': {
    drill: 'postgres-import',
    file: 'import/fence.ts',
    find: 'triggerFunction(REFUSE)',
    replacement: "triggerFunction('')",
  },
  // This release writes the rows of keys in a new format before the cluster version has risen. It reads both formats.
  'format-before-rise': {
    drill: 'way-back-short',
    // The whole URL leaves the earlier release as it is.
    file: import.meta.resolve('../../coordination/src/keyspace/row.ts'),
    find: /const ROW_VERSION = 1;(.*)version !== ROW_VERSION/s,
    replacement: 'const ROW_VERSION = 2;$1version > ROW_VERSION',
  },
} as const;

const name = new URL(import.meta.url).search.slice(1) as keyof typeof DRILL_BUGS | '';
if (name !== '') editSources([DRILL_BUGS[name]]);
