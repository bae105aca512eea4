/** `--cancel`: removes an import from each side that answers, and names what it has skipped. */
import { dropDatabase } from './definitions.ts';
import { howToReopen, liftFence } from './fence.ts';
import { type CopyState, runDdl, type Sides, stateAt } from './sides.ts';
import { dropPublication, dropSubscription } from './subscription.ts';

export async function cancel(sides: Sides): Promise<void> {
  const skipped: string[] = [];
  const skip =
    (what: string) =>
    (error: Error): false => {
      skipped.push(`Skipped ${what}: ${error.message}`);
      return false;
    };
  const skipSource = skip('the source, where a slot may keep WAL until the disk is full');
  const hasSource = await sides.connectSource().then(() => true, skipSource);
  if (hasSource) await sides.lock();
  await dropCopy(sides).catch(skip(`the cluster's database ${sides.copyUrl.database}`));
  if (hasSource) await cleanSource(sides).catch(skipSource);
  if (skipped.length > 0)
    throw new Error(
      `the import is cancelled only in part. Pass --cancel again when both sides answer.\n${skipped.join('\n')}`,
    );
}

async function dropCopy(sides: Sides): Promise<void> {
  const { database } = sides.copyUrl;
  await sides.connectCluster();
  const copy = await sides.connectCopy();
  if (copy !== undefined) {
    const state = await stateAt<CopyState>(copy);
    if (state !== undefined && state.id !== sides.state?.id && state.source !== sides.sourceAddress)
      throw new Error(`it belongs to an import from ${state.source}. Name that source to cancel it`);
    // From here on, --finish must not take the copy for complete.
    if (sides.isComplete(state)) await sides.record({ phase: 'pausing' });
    await dropSubscription(copy);
    copy.close();
  }
  await dropDatabase(sides, database);
  await dropDatabase(sides, `${database}_check`);
  sides.say(
    copy === undefined
      ? `The cluster has no unfinished copy of ${sides.database}.`
      : 'Dropped the copy. The roles stay in the cluster.',
  );
}

async function cleanSource(sides: Sides): Promise<void> {
  if (sides.state === undefined) return sides.say('The source has no import.');
  // Applications may write to the cluster by now, so the source stays fenced.
  const isCut = sides.state.phase === 'cut';
  if (!isCut) await liftFence(sides);
  await dropPublication(sides);
  if (isCut)
    return sides.say(
      `The import had finished, so the source stays read-only. Its slot is dropped. ${howToReopen(sides)}`,
    );
  await runDdl(sides.source, 'drop schema synod_import cascade');
  sides.say('Dropped the slot, the publication and the schema synod_import at the source.');
}
